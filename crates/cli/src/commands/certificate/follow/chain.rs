//! Certificates that are verified one by one, each as the successor of the one before.

use anyhow::anyhow;
use quorate_console::failure::{Failure, Kind};
use quorate_console::trust::Trust;
use quorate_rpc::types::v1::Certificate;
use quorate_types::{Header, Height};

/// The last of them, and where they are to begin.
pub(super) struct Chain<'a> {
    trust: &'a Trust,
    first: Option<Height>,
    last: Option<Header>,
}

impl<'a> Chain<'a> {
    pub(super) const fn new(trust: &'a Trust, first: Option<Height>) -> Self {
        Self {
            trust,
            first,
            last: None,
        }
    }

    /// One that goes on from a header which is verified.
    pub(super) const fn after(trust: &'a Trust, last: Header) -> Self {
        Self {
            trust,
            first: None,
            last: Some(last),
        }
    }

    pub(super) const fn last(&self) -> Option<&Header> {
        self.last.as_ref()
    }

    /// The height that comes next; none while any may.
    pub(super) fn due(&self) -> Option<Height> {
        // An endpoint whose word is taken for the key can certify any number.
        let next = |last: &Header| Height(last.height.0.saturating_add(1));
        self.last().map(next).or(self.first)
    }

    pub(super) fn append(&mut self, certificate: &Certificate) -> Result<&Header, Failure> {
        let verified = self.trust.verify_own(Some(certificate))?;
        let (header, height) = (verified.header(), verified.header().height);
        if let Some(due) = self.due().filter(|due| *due != height) {
            let error =
                anyhow!("height {due} is due, and the endpoint sends {height}: do not trust it");
            return Err(Failure::new(Kind::Unverified, error));
        }
        if let Some(last) = &self.last {
            let has_handed_over = last.successor().is_some();
            let is_ousted =
                header.epoch < last.epoch || (has_handed_over && header.epoch == last.epoch);
            if is_ousted || header.previous != last.hash() {
                let error = anyhow!(
                    "heights {} and {height} are both certified, and do not follow each other: the chain has forked, or a loss has \
                     made one void. Keep what was printed, and compare other validators",
                    last.height
                );
                return Err(Failure::new(Kind::Disagreement, error));
            }
        }
        Ok(self.last.insert(header.clone()))
    }
}

#[cfg(test)]
mod tests {
    use quorate_crypto::ShareSecret;
    use quorate_node::random;
    use quorate_types::{CommitteeHash, Encode, Epoch, HeaderHash};

    use super::*;
    use crate::shown::ShownCertificate;

    fn example() -> Header {
        let text = include_str!("../../../../../../docs/examples/certificate.json");
        let shown: ShownCertificate = serde_json::from_str(text).unwrap();
        shown.to_certificate().unwrap().header
    }

    fn sign(header: &Header, secret: &ShareSecret) -> Certificate {
        let signed = quorate_types::Certificate {
            header: header.clone(),
            signature: secret.sign_share(&header.hash().signing_bytes()),
        };
        Certificate {
            canonical: signed.to_bytes().into(),
            ..Certificate::default()
        }
    }

    #[test]
    fn only_the_successor_of_the_last_height_is_taken() {
        let [secret, thief] = [(); 2].map(|()| ShareSecret::random(&mut random::generator()));
        let within = Header {
            epoch: Epoch(3),
            ..example()
        };
        let handing_over = Header {
            next_committee: CommitteeHash([1; 32]),
            ..within.clone()
        };
        let (chain, shard, key) = (within.chain, within.shard, secret.public_key());
        let trust = Trust::new(chain, shard, Epoch(0), key, String::new()).unwrap();
        let second = |last: &Header, signer, change: fn(&mut Header)| {
            let mut next = Header {
                height: last.height.next(),
                previous: last.hash(),
                ..within.clone()
            };
            change(&mut next);
            let mut chain = Chain::new(&trust, Some(last.height));
            chain.append(&sign(last, &secret)).unwrap();
            let appended = chain.append(&sign(&next, signer));
            appended.err().map(|failure| failure.kind())
        };
        let (lie, fork) = (Some(Kind::Unverified), Some(Kind::Disagreement));
        assert_eq!(second(&within, &secret, |_| {}), None);
        assert_eq!(second(&within, &thief, |_| {}), lie);
        assert_eq!(second(&within, &secret, |it| it.height.0 += 1), lie);
        assert_eq!(second(&within, &secret, |it| it.height.0 -= 1), lie);
        let elsewhere = |it: &mut Header| it.previous = HeaderHash([9; 32]);
        assert_eq!(second(&within, &secret, elsewhere), fork);
        assert_eq!(second(&within, &secret, |it| it.epoch.0 -= 1), fork);
        // After a loss nobody has handed over.
        assert_eq!(second(&within, &secret, |it| it.epoch.0 += 1), None);
        assert_eq!(second(&handing_over, &secret, |it| it.epoch.0 += 1), None);
        assert_eq!(second(&handing_over, &secret, |_| {}), fork);

        let first = sign(&within, &secret);
        let mut asked_for_another = Chain::new(&trust, Some(within.height.next()));
        assert_eq!(
            asked_for_another.append(&first).err().map(|it| it.kind()),
            lie
        );
    }
}
