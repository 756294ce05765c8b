//! One module for each small command.

pub(crate) mod account;
pub(crate) mod audit;
pub(crate) mod certificate;
pub(crate) mod committee;
pub(crate) mod config;
pub(crate) mod db;
pub(crate) mod doctor;
pub(crate) mod entry;
pub(crate) mod epoch;
pub(crate) mod explore;
pub(crate) mod follow;
pub(crate) mod genesis;
pub(crate) mod keys;
pub(crate) mod manual;
pub(crate) mod market;
pub(crate) mod operation;
pub(crate) mod proof;
pub(crate) mod randomness;
pub(crate) mod run;
pub(crate) mod shard;
pub(crate) mod solvency;
pub(crate) mod status;
pub(crate) mod transaction;
pub(crate) mod tx;
pub(crate) mod validator;
