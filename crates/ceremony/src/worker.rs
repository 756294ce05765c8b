//! The thread with the secrets.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::Receiver;

use bytes::Bytes;
use chacha20::ChaCha20Rng;
use quorate_crypto::ShareSecret;
use quorate_crypto::pvss::{ChunkTable, EncryptionSecret};
use quorate_dkg::{Input, Job, KeyHolder, Outcome, SignedDealing, VALIDATED_TOGETHER};
use quorate_files::keystore::{Passphrase, ScryptCost};
use quorate_node::random::generator;
use quorate_types::{DomainTag, Signature, ValidatorIndex};

use crate::error::CeremonyError;
use crate::outputs;
use crate::shared::{Event, Order, Shared};
use crate::status::CeremonyResult;
use crate::threads::Threads;

/// The thread's own state.
pub(crate) struct Worker {
    pub(crate) shared: Arc<Shared>,
    /// Until the share is stored.
    pub(crate) holder: Option<KeyHolder>,
    /// Until the share is stored.
    pub(crate) encryption: Option<Arc<EncryptionSecret>>,
    pub(crate) passphrase: Passphrase,
    pub(crate) scrypt: ScryptCost,
    pub(crate) directory: PathBuf,
    /// Once the share is stored.
    pub(crate) share: Option<ShareSecret>,
}

impl Worker {
    /// Works until it is told to stop.
    pub(crate) fn run(mut self, orders: &Receiver<Order>) {
        let table = ChunkTable::new();
        let mut rng = generator();
        let mut next = None;
        while let Some(order) = next.take().or_else(|| orders.recv().ok()) {
            match order {
                Order::Job(Job::Validate(first)) => {
                    let mut dealings = vec![first];
                    next = self.gather(&mut dealings, orders);
                    if let Some(holder) = &mut self.holder {
                        let ceremony = &self.shared.ceremony;
                        let results =
                            holder.validate_all(ceremony, &dealings, &table, &Threads, &mut rng);
                        for result in results {
                            self.shared.tell(Event::Input(Input::Done(result)));
                        }
                    }
                }
                Order::Job(job) => {
                    // After the end there is nothing left to compute.
                    if let Some(holder) = &mut self.holder {
                        let ceremony = &self.shared.ceremony;
                        let result = holder.perform(ceremony, job, &table, &Threads, &mut rng);
                        self.shared.tell(Event::Input(Input::Done(result)));
                    }
                }
                Order::TakeRoots { dealer, roots } => self.take_roots(dealer, roots),
                Order::Finish(outcome) => {
                    let written = self.finish(&outcome, &table, &mut rng);
                    self.shared.tell(Event::Written(written));
                }
                Order::Prove { challenge, reply } => {
                    let _ = reply.send(self.prove(&challenge));
                }
                Order::Stop => return,
            }
        }
    }

    /// Takes the dealings that wait as well, up to the first other order, which it hands back.
    fn gather(
        &mut self,
        dealings: &mut Vec<SignedDealing>,
        orders: &Receiver<Order>,
    ) -> Option<Order> {
        while dealings.len() < VALIDATED_TOGETHER {
            match orders.try_recv().ok()? {
                Order::Job(Job::Validate(dealing)) => dealings.push(dealing),
                Order::TakeRoots { dealer, roots } => self.take_roots(dealer, roots),
                other => return Some(other),
            }
        }
        None
    }

    fn take_roots(&mut self, dealer: ValidatorIndex, roots: Bytes) {
        if let Some(holder) = &mut self.holder {
            holder.take_roots(dealer, roots.into());
        }
    }

    /// Writes the share, then what everybody may see. Without a share the rest is written all the same: it is what the
    /// share can be recovered from.
    fn finish(
        &mut self,
        outcome: &Outcome,
        table: &ChunkTable,
        rng: &mut ChaCha20Rng,
    ) -> Result<CeremonyResult, CeremonyError> {
        let transcript = &outcome.transcript;
        let share = self.own_share(outcome, table);
        if let Ok(share) = &share {
            outputs::write_share(share, &self.directory, &self.passphrase, self.scrypt, rng)?;
        }
        let bytes = outputs::write_transcript(transcript, &self.directory)?;
        outputs::write_group(&transcript.keys, &self.directory.join(outputs::GROUP_FILE))?;
        self.shared.keep_transcript(bytes.into());
        let share = share?;
        let share_key = share.public_key();
        self.share = Some(share);
        self.holder = None;
        self.encryption = None;
        Ok(CeremonyResult {
            transcript: outcome.hash,
            dealers: transcript
                .dealings
                .iter()
                .map(|dealing| dealing.dealer)
                .collect(),
            group_key: transcript.keys.group,
            share_key,
        })
    }

    /// The own share; it belongs to the share key in the transcript.
    fn own_share(
        &self,
        outcome: &Outcome,
        table: &ChunkTable,
    ) -> Result<ShareSecret, CeremonyError> {
        let me = self.shared.me;
        let expected = outcome.transcript.keys.shares.get(me.position());
        let held = self.holder.as_ref().and_then(KeyHolder::share);
        if let Some(held) = held.filter(|held| Some(&held.public_key()) == expected) {
            let copy = ShareSecret::from_bytes(&held.expose_bytes());
            return Ok(copy.expect("the bytes of a share are those of a share"));
        }
        // From the public record, which also says what is wrong if that does not work.
        let verified = outcome
            .transcript
            .verify(&Threads)
            .map_err(CeremonyError::Result)?;
        let encryption = self.encryption.as_ref();
        let encryption = encryption.expect("it is given up with the engine's only result");
        Ok(verified.recover_share(encryption, me, table)?)
    }

    fn prove(&self, challenge: &[u8; 32]) -> Option<Signature> {
        let mut message = DomainTag::ShareChallenge.bytes().to_vec();
        message.extend_from_slice(self.shared.ceremony.id().as_ref());
        message.extend_from_slice(challenge);
        Some(self.share.as_ref()?.sign_share(&message))
    }
}
