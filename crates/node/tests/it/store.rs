//! Whole validators on good and on bad stores: what they find again, and what they refuse and how they say so.

mod beacon;
mod committee;
mod damage;
mod database;
mod disk;
mod flood;
mod lost;
mod market;
mod past;
mod pruning;
mod ready;
mod restart;
mod rival;
mod startup;
mod sync;
mod terms;
mod waiting;
mod withdrawals;
