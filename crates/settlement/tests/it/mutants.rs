//! Every deliberate defect is noticed.

use quorate_settlement::Mutation;
use quorate_settlement::simulation::{Options, run};

#[test]
fn every_defect_is_noticed_within_a_few_seeds() {
    for mutation in Mutation::ALL {
        // The others must show without a second market.
        let needs_desks = matches!(mutation, Mutation::LevelsMeet | Mutation::DeskForgotten);
        let options = Options {
            blocks: 60,
            desks: if needs_desks { 2 } else { 0 },
            mutation: Some(mutation),
            ..Options::default()
        };
        // The first seeds that notice the rarer ones.
        let first = match mutation {
            Mutation::LossToBystander => 18,
            Mutation::PayoffTwice
            | Mutation::LossForgotten
            | Mutation::EscrowKept
            | Mutation::TradeAfterExpiry => 2,
            _ => 0,
        };
        let noticed = (first..40).find_map(|seed| run(seed, &options).err());
        let failure = noticed.unwrap_or_else(|| panic!("{mutation:?} was not noticed"));
        println!("{mutation:?}: seed {}, {}", failure.seed, failure.cause);
    }
}
