//! What everything about signatures is compared with: blst's own verification.

use std::time::Duration;

use blst::{BLST_ERROR, Pairing, blst_p1_affine, blst_p2_affine, min_sig};
use nix::time::{ClockId, clock_gettime};
use quorate_crypto::bls::DST;
use quorate_types::Signature;

/// On one thread, whether or not blst is built with its own.
pub(crate) fn plain_verify(
    key: &min_sig::PublicKey,
    message: &[u8],
    signature: &Signature,
) -> bool {
    let signature = min_sig::Signature::from_bytes(&signature.0).expect("a signature");
    let (key, signature): (&blst_p2_affine, &blst_p1_affine) = (key.into(), (&signature).into());
    let mut pairing = Pairing::new(true, DST);
    let added = pairing.aggregate(key, false, signature, true, message, &[]);
    pairing.commit();
    added == BLST_ERROR::BLST_SUCCESS && pairing.finalverify(None)
}

/// Processor time of this thread.
pub(crate) fn processor_time() -> Duration {
    clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID)
        .expect("the system keeps account of threads")
        .into()
}

pub(crate) fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
