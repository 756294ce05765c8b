//! How dealings add up, to public keys and to members' shares.

use quorate_crypto::ShareSecret;
use quorate_crypto::bls::{G2, Polynomial, Scalar, ShareIndex, lagrange_at_zero};
use quorate_crypto::pvss::Dealing;
use quorate_types::{Blake3, DomainTag, ThresholdKey, ValidatorIndex};

use crate::io::DealingName;
use crate::keys::Keys;
use crate::terms::Terms;

/// Bytes of a hash that are reduced to a coefficient: 48, so that the bias is below 2^-128 (RFC 9380 section 5.1).
const COEFFICIENT_BYTES: usize = 48;

/// How one lane of a set of dealings adds up: as they are for a fresh key, weighted by the dealers' Lagrange coefficients
/// in a resharing, which interpolates the previous key; and with the set's *offset*.
///
/// The offset is a public polynomial with value 0 at 0, hashed from the set. It leaves the group key as it is, and moves
/// every share to where nobody can aim. Without it whoever deals last could make a share of its choice zero: a share whose
/// key is the identity, which nothing accepts, so that the ceremony would end for everybody.
#[derive(Clone, Debug)]
pub struct Addition {
    members: u16,
    lane: usize,
    /// None for a fresh key.
    weights: Option<Vec<Scalar>>,
    /// None in ceremonies before [`Definition::OFFSET_SINCE`](crate::Definition::OFFSET_SINCE).
    offset: Option<Polynomial>,
}

impl Addition {
    /// Of the dealings with these names, in any order.
    ///
    /// # Panics
    /// If a dealer of a resharing comes twice, or the ceremony's dealings have no such lane.
    #[must_use]
    pub fn new(terms: &Terms, lane: usize, names: &[DealingName]) -> Self {
        let weights = || {
            let points = names.iter().map(|(dealer, _)| ShareIndex::from(*dealer));
            let points: Vec<_> = points.collect();
            lagrange_at_zero(&points).expect("a dealer's dealing counts once")
        };
        Self {
            members: terms.size(),
            lane,
            weights: terms.is_reshare().then(weights),
            offset: terms.has_offset.then(|| offset(terms, lane, names)),
        }
    }

    /// The keys of the sum of the dealings, which come in the order of the names.
    ///
    /// With no dealings the group key is the identity, which nothing accepts as a key.
    ///
    /// # Panics
    /// If the dealings are not those of the ceremony.
    #[must_use]
    pub fn keys<'a>(&self, dealings: impl IntoIterator<Item = &'a Dealing>) -> Keys {
        let dealings: Vec<&Dealing> = dealings.into_iter().collect();
        let key = |k: u16| {
            let points = dealings
                .iter()
                .map(|dealing| dealing.commitment(self.lane, k));
            let sum = match &self.weights {
                None => G2::sum(points),
                Some(weights) => G2::multi_scalar(&points.copied().collect::<Vec<_>>(), weights),
            };
            let sum = match &self.offset {
                Some(offset) if k > 0 => {
                    let value = offset.evaluate(Scalar::from(u64::from(k)));
                    sum.add(&G2::generator().multiply(&value))
                }
                _ => sum,
            };
            ThresholdKey(sum.to_bytes())
        };
        Keys {
            group: key(0),
            shares: (1..=self.members).map(key).collect(),
        }
    }

    /// The share of member `me` in the sum, from its shares of the dealings in the order of the names.
    #[must_use]
    pub fn share<'a>(
        &self,
        me: ValidatorIndex,
        shares: impl IntoIterator<Item = &'a ShareSecret>,
    ) -> ShareSecret {
        let sum = match &self.weights {
            None => ShareSecret::sum(shares),
            Some(weights) => {
                let terms: Vec<_> = weights.iter().copied().zip(shares).collect();
                ShareSecret::weighted_sum(&terms)
            }
        };
        match &self.offset {
            None => sum,
            Some(offset) => sum.plus(&offset.evaluate(ShareIndex::from(me).into())),
        }
    }
}

/// The offset of a set of dealings: as many coefficients as the lane's threshold, the constant 0 and the others hashed.
fn offset(terms: &Terms, lane: usize, names: &[DealingName]) -> Polynomial {
    let mut names = names.to_vec();
    names.sort_unstable();
    let count = u32::try_from(names.len()).expect("there are at most 128 dealers");
    let mut hash = Blake3::new(DomainTag::DealingOffset)
        .chain(terms.id())
        .chain([u8::try_from(lane).expect("a dealing has two lanes")])
        .chain(count.to_le_bytes());
    for (dealer, dealing) in &names {
        hash = hash.chain(dealer.0.to_le_bytes()).chain(dealing);
    }
    let hashed = usize::from(terms.parameters().thresholds()[lane]) - 1;
    let mut bytes = vec![0; hashed * COEFFICIENT_BYTES];
    hash.finish_into(&mut bytes);
    let coefficients = bytes.as_chunks::<COEFFICIENT_BYTES>().0.iter();
    Polynomial::new(
        core::iter::once(Scalar::zero())
            .chain(coefficients.map(|bytes| Scalar::from_wide_bytes(bytes)))
            .collect(),
    )
}
