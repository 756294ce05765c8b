//! Who has power over a market, for those who are to agree to it.

use quorate_types::MarketGenesis;
use serde::Serialize;

/// The keys that make money, prices and rules, and the fee.
#[derive(Serialize)]
pub(crate) struct ShownMarket {
    quote: u32,
    fee_ppm: u32,
    bridge: String,
    governance: String,
    oracles: Vec<ShownOracle>,
    #[serde(skip_serializing_if = "Option::is_none")]
    vault: Option<String>,
}

#[derive(Serialize)]
struct ShownOracle {
    feed: u32,
    key: String,
}

impl ShownMarket {
    pub(crate) fn new(market: &MarketGenesis) -> Self {
        let oracles = market.feeds.iter().map(|feed| ShownOracle {
            feed: feed.id.0,
            key: feed.key.to_hex(),
        });
        let vault = market.ethereum.as_ref();
        Self {
            quote: market.quote.0,
            fee_ppm: market.parameters.fee_ppm,
            bridge: market.bridge.to_hex(),
            governance: market.governance.to_hex(),
            oracles: oracles.collect(),
            vault: vault.map(|it| format!("0x{}", it.vault.to_hex())),
        }
    }

    pub(crate) fn text(&self) -> String {
        let line = |name: &str, what: &str| format!("{name:14} {what}\n");
        let (quote, fee) = (self.quote, self.fee_ppm);
        let terms = format!("quoted in asset {quote}; each side of a trade pays {fee} millionths");
        let mut text = line("market", &terms);
        text += &line("bridge", &format!("{} makes deposits", self.bridge));
        text += &line(
            "governance",
            &format!("{} sets parameters", self.governance),
        );
        for ShownOracle { feed, key } in &self.oracles {
            text += &line("oracle", &format!("{key} prices feed {feed}"));
        }
        text.extend(self.vault.iter().map(|vault| line("vault", vault)));
        text
    }
}
