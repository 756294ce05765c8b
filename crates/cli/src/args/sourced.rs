//! Values of options that count for more if they stand on the command line.

use std::ffi::OsStr;

use clap::builder::TypedValueParser;
use clap::parser::ValueSource;
use clap::{Arg, Command};

/// A value, and where it is from.
#[derive(Clone, Debug)]
pub(crate) struct Sourced<T> {
    pub(crate) value: T,
    /// Whether the command line names it, and neither the environment nor a default.
    pub(crate) is_typed: bool,
}

/// Leaves the value itself to another parser.
#[derive(Clone)]
pub(super) struct WithSource<P>(pub(super) P);

impl<P: TypedValueParser> TypedValueParser for WithSource<P> {
    type Value = Sourced<P::Value>;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        text: &OsStr,
    ) -> Result<Self::Value, clap::Error> {
        self.parse_ref_(command, arg, text, ValueSource::CommandLine)
    }

    fn parse_ref_(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        text: &OsStr,
        source: ValueSource,
    ) -> Result<Self::Value, clap::Error> {
        Ok(Sourced {
            value: self.0.parse_ref(command, arg, text)?,
            is_typed: source == ValueSource::CommandLine,
        })
    }
}
