//! When an atomic transaction is well-formed, and who must have signed it (SH14).

use quorate_crypto::{SignatureError, identity};
use quorate_types::{AssetId, ChainId, DomainTag, IdentityKey, ShardId, SortedMap};

use crate::codec::count_of;
use crate::limits::{CANCEL_KEYS_MAX, LEGS_MAX, OPERATION_BYTES_MAX, PARTICIPANTS_MAX};
use crate::transaction::{
    AtomicTransaction, BEACON, Cancel, Network, Operation, Participant, SignedAtomic,
};
use crate::verified::Verified;

impl AtomicTransaction {
    /// Checks all that can be checked without signatures and without state.
    ///
    /// # Errors
    /// [`TransactionError`], but not for signatures.
    pub fn check_form(&self, network: &Network) -> Result<(), TransactionError> {
        if self.chain != network.chain {
            return Err(TransactionError::Network { found: self.chain });
        }
        let participants = count_of(&self.participants);
        if !(1..=u64::from(PARTICIPANTS_MAX)).contains(&participants) {
            return Err(TransactionError::Participants {
                found: participants,
            });
        }
        if let Some(pair) = out_of_order(&self.participants, |participant| participant.shard) {
            return Err(TransactionError::ParticipantOrder { shard: pair.shard });
        }
        for shard in self.participants.iter().map(|part| part.shard) {
            if !network.has(shard) {
                return Err(TransactionError::UnknownShard { shard });
            }
        }
        let has_part = match &self.operation {
            // The beacon is no market.
            Some(_) => self.decider != BEACON && network.has(self.decider),
            None => self.decider == BEACON || self.participant(self.decider).is_some(),
        };
        if !has_part {
            return Err(TransactionError::Decider {
                shard: self.decider,
            });
        }
        if let Some(Operation { parties, body }) = &self.operation
            && (parties[0] == parties[1] || count_of(body) > u64::from(OPERATION_BYTES_MAX))
        {
            return Err(TransactionError::Operation);
        }
        if count_of(&self.cancel_keys) > u64::from(CANCEL_KEYS_MAX)
            || out_of_order(&self.cancel_keys, |key| *key).is_some()
        {
            return Err(TransactionError::CancelKeys);
        }
        for participant in &self.participants {
            participant.check_form()?;
        }
        self.check_balance()
    }

    /// What is debited of an asset is credited, to the atom: SH18 rests on it.
    fn check_balance(&self) -> Result<(), TransactionError> {
        let mut sums: SortedMap<AssetId, (u128, u128)> = SortedMap::new();
        for participant in &self.participants {
            for leg in &participant.debits {
                let debits = &mut sums.entry(leg.asset).or_default().0;
                *debits = add(*debits, leg.amount, leg.asset)?;
            }
            for leg in &participant.credits {
                let credits = &mut sums.entry(leg.asset).or_default().1;
                *credits = add(*credits, leg.amount, leg.asset)?;
            }
        }
        for (asset, (debits, credits)) in sums {
            if debits != credits {
                return Err(TransactionError::Unbalanced {
                    asset,
                    debits,
                    credits,
                });
            }
        }
        Ok(())
    }
}

impl Participant {
    fn check_form(&self) -> Result<(), TransactionError> {
        let shard = self.shard;
        let most = u64::from(LEGS_MAX);
        let (debits, credits) = (count_of(&self.debits), count_of(&self.credits));
        if debits > most || credits > most || debits + credits == 0 {
            return Err(TransactionError::Legs {
                shard,
                debits,
                credits,
            });
        }
        let debit = out_of_order(&self.debits, |leg| (leg.owner, leg.sub, leg.asset)).is_some();
        let credit = out_of_order(&self.credits, |leg| (leg.account, leg.asset)).is_some();
        if debit || credit {
            return Err(TransactionError::LegOrder { shard });
        }
        let mut amounts = self.debits.iter().map(|leg| leg.amount);
        let mut credited = self.credits.iter().map(|leg| leg.amount);
        if amounts.any(|amount| amount == 0) || credited.any(|amount| amount == 0) {
            return Err(TransactionError::Nothing { shard });
        }
        Ok(())
    }
}

fn add(sum: u128, amount: u128, asset: AssetId) -> Result<u128, TransactionError> {
    let sum = sum.checked_add(amount);
    sum.ok_or(TransactionError::Amount { asset })
}

/// The first entry that does not come after the one before it.
fn out_of_order<T, K: Ord>(list: &[T], key: impl Fn(&T) -> K) -> Option<&T> {
    let mut pairs = list.windows(2);
    let pair = pairs.find(|pair| key(&pair[0]) >= key(&pair[1]))?;
    pair.get(1)
}

impl Verified<SignedAtomic> {
    /// Checks the form ([`AtomicTransaction::check_form`]) and every owner's signature, by the rules of ZIP 215.
    ///
    /// # Errors
    /// [`TransactionError`].
    pub fn check(signed: SignedAtomic, network: &Network) -> Result<Self, TransactionError> {
        signed.transaction.check_form(network)?;
        let owners = signed.transaction.owners();
        if owners.len() != signed.signatures.len() {
            return Err(TransactionError::Signatures {
                needed: u64::try_from(owners.len()).unwrap_or(u64::MAX),
                found: count_of(&signed.signatures),
            });
        }
        for (owner, signature) in owners.iter().zip(&signed.signatures) {
            let tag = DomainTag::AtomicSignature;
            identity::verify(owner, tag, signed.id().0.as_ref(), signature).map_err(|error| {
                TransactionError::Signature {
                    owner: *owner,
                    error,
                }
            })?;
        }
        Ok(Self::trust(signed))
    }
}

impl Verified<Cancel> {
    /// Checks the transaction as [`Verified::<SignedAtomic>::check`] does, that the key may cancel it, and its signature.
    ///
    /// # Errors
    /// [`TransactionError`].
    pub fn check(cancel: Cancel, network: &Network) -> Result<Self, TransactionError> {
        if !cancel.signed.transaction.cancel_keys.contains(&cancel.key) {
            return Err(TransactionError::CancelKey { key: cancel.key });
        }
        let tag = DomainTag::AtomicCancel;
        let id = cancel.signed.id().0;
        identity::verify(&cancel.key, tag, id.as_ref(), &cancel.signature).map_err(|error| {
            TransactionError::Signature {
                owner: cancel.key,
                error,
            }
        })?;
        Verified::<SignedAtomic>::check(cancel.signed.clone(), network)?;
        Ok(Self::trust(cancel))
    }
}

/// Why an atomic transaction is not well-formed, or not signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransactionError {
    /// It is for another network.
    #[error("it is for the network {found}")]
    Network {
        /// The network named.
        found: ChainId,
    },
    /// The number of participants is out of bounds.
    #[error("it has {found} participants, not 1 to {PARTICIPANTS_MAX}")]
    Participants {
        /// How many there are.
        found: u64,
    },
    /// Participants are not strictly ascending: one is there twice, or they are in another order.
    #[error("participant {shard} is there twice or out of order")]
    ParticipantOrder {
        /// The shard.
        shard: ShardId,
    },
    /// There is no such shard.
    #[error("there is no shard {shard}")]
    UnknownShard {
        /// The shard named.
        shard: ShardId,
    },
    /// The decider has no part in it and is not the beacon; or there is an operation, and it can be no market.
    #[error("the decider {shard} has no part in it")]
    Decider {
        /// The shard named.
        shard: ShardId,
    },
    /// A market's operation is one account's with itself, or longer than any is.
    #[error("the market's operation is not between two accounts, or longer than any is")]
    Operation,
    /// Keys that may cancel are too many or not strictly ascending.
    #[error("keys that may cancel are more than {CANCEL_KEYS_MAX} or not strictly ascending")]
    CancelKeys,
    /// A participant has no legs, or too many.
    #[error(
        "shard {shard} has {debits} debits and {credits} credits; at least one in all and at most {LEGS_MAX} of either"
    )]
    Legs {
        /// The shard.
        shard: ShardId,
        /// Its debits.
        debits: u64,
        /// Its credits.
        credits: u64,
    },
    /// Legs are not strictly ascending by account and asset.
    #[error("legs of shard {shard} are there twice or out of order")]
    LegOrder {
        /// The shard.
        shard: ShardId,
    },
    /// A leg moves nothing.
    #[error("a leg of shard {shard} moves nothing")]
    Nothing {
        /// The shard.
        shard: ShardId,
    },
    /// Amounts of an asset do not add up within 128 bits.
    #[error("amounts of asset {asset} exceed 128 bits")]
    Amount {
        /// The asset.
        asset: AssetId,
    },
    /// Debits and credits of an asset differ.
    #[error("asset {asset}: {debits} atoms debited, {credits} credited")]
    Unbalanced {
        /// The asset.
        asset: AssetId,
        /// Atoms debited.
        debits: u128,
        /// Atoms credited.
        credits: u128,
    },
    /// The number of signatures is not that of owners.
    #[error("{needed} owners must sign, {found} signatures are there")]
    Signatures {
        /// Owners that must sign.
        needed: u64,
        /// Signatures that are there.
        found: u64,
    },
    /// A signature does not verify.
    #[error("signature of {owner}: {error}")]
    Signature {
        /// Whose it should be.
        owner: IdentityKey,
        /// What is wrong.
        error: SignatureError,
    },
    /// The key may not cancel this transaction.
    #[error("the key {key} may not cancel this transaction")]
    CancelKey {
        /// The key.
        key: IdentityKey,
    },
}
