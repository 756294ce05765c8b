// The explorer: shows what validators say, and says of each line whether this browser could verify it.

import {
  FetchError, fetchProof, LightClient, type MarketEvent, type Pin, type Proved, ProofError, type Subject,
} from "quorate-light";
import { readPayee } from "quorate-light/payee";

/** `network.json`, which stands beside the page. */
interface Network {
  /** What `quorate genesis show --pin` prints. */
  pin: Pin;
  /** Addresses of `listen.http`, absolute or relative to the page. They are asked in turn. */
  validators: string[];
  /** That of a validator of the beacon, if the beacon's key is pinned. */
  beacon?: string;
  /** The shard that validators must answer for: a beacon's key speaks for all. */
  shard?: number;
  /** Whether that shard keeps payment accounts: a market and the beacon do not. */
  accounts?: boolean;
}

const POLL_MS = 1_000;
/** How long a validator may take to answer. */
const TIMEOUT_MS = 10_000;
/** So many heights in a row come from one validator at most: it may hand out old ones. */
const TURN = 10;
const ROWS = 12;
/** So much of a validator's own text is shown. */
const WORD_MAX = 200;
/** The shard of a beacon's chain, and by default of one that stands alone: no loss makes its heights void. */
const UNSHARDED = 0;
/** A shard's first committee is pinned by its own key, which does not tell whether there is a beacon. */
const LOSS = "Under a beacon, a loss of the shard can make a height void until it is anchored, and this page does not check that. "
  + "Before you pay out, use quorate proof verify --anchor.";

type Content = string | Node;

function make(name: string, className: string, ...content: Content[]): HTMLElement {
  const element = document.createElement(name);
  if (className) element.className = className;
  element.append(...content);
  return element;
}

function at(id: string): HTMLElement {
  const element = document.getElementById(id);
  if (!element) throw new Error(`the page has no #${id}`);
  return element;
}

function link(query: string): HTMLElement {
  const anchor = make("a", "id", query) as HTMLAnchorElement;
  anchor.href = `#${query}`;
  return anchor;
}

function grouped(number: bigint): string {
  return number.toLocaleString("en");
}

/** In UTC. A chain's first commits claim no time (AG9). */
function timeOf(ms: bigint, zone = ""): string {
  if (ms === 0n) return "no time yet";
  const time = new Date(Number(ms));
  return Number.isNaN(time.getTime()) ? `${ms} ms` : time.toISOString().replace("T", " ").slice(0, 19) + zone;
}

/** What came of a file: proved, or refused and why. */
interface Verdict {
  proved?: Proved;
  error?: ProofError;
  ms: number;
  /** What the proof leaves open. */
  mind?: string;
  /** The page's shard, if the proof is of another one. */
  expected?: number;
}

/** A proof about something else is a good proof, and no answer. */
function answers(proved: Proved, subject: Subject): boolean {
  if ("finality" in subject) {
    return proved.kind === "finality" && (subject.finality === "newest" || proved.height === BigInt(subject.finality));
  }
  if ("receipt" in subject) return proved.kind === "receipt" && proved.transaction === subject.receipt;
  return (proved.kind === "account" || proved.kind === "no-account") && proved.id === subject.account;
}

class Explorer {
  readonly #network: Network;
  readonly #client: LightClient;
  readonly #validators: string[];
  readonly #beacon: string | undefined;
  #next = 0;
  #highest = 0n;

  constructor(network: Network) {
    this.#network = network;
    this.#client = LightClient.of(network.pin);
    const absolute = (url: string) => new URL(url, document.baseURI).href;
    this.#validators = network.validators.map(absolute);
    this.#beacon = network.beacon === undefined ? undefined : absolute(network.beacon);
  }

  verify(file: Uint8Array, subject?: Subject): Verdict {
    const start = performance.now();
    try {
      const proved = this.#client.verify(file);
      const ms = performance.now() - start;
      if (subject && !answers(proved, subject)) throw new ProofError("state", "a proof about something else than was asked for");
      const { shard = proved.shard, accounts } = this.#network;
      const isOurs = proved.shard === shard;
      if (subject && !isOurs) throw new ProofError("wrong-shard", `of shard ${proved.shard}, this page is for ${shard}`);
      const verdict = { proved, ms, ...(isOurs ? {} : { expected: shard }) };
      if (proved.kind !== "no-account" || (isOurs && accounts)) return verdict;
      if (isOurs && accounts === false) {
        throw new ProofError("state", "this chain keeps no payment accounts: that one is missing proves nothing");
      }
      return { ...verdict, mind: "On the chain of a market or of the beacon this says nothing." };
    } catch (error) {
      if (!(error instanceof ProofError)) throw error;
      return { error, ms: performance.now() - start };
    }
  }

  /** Asks one validator after the other until one proves its answer, and stays with that one. */
  async ask(subject: Subject): Promise<Verdict> {
    let failure: unknown = new Error("network.json names no validator");
    let refused: Verdict | undefined;
    const first = this.#next;
    for (let tries = 0; tries < this.#validators.length; tries++) {
      const number = (first + tries) % this.#validators.length;
      const options = { signal: AbortSignal.timeout(TIMEOUT_MS), ...(this.#beacon === undefined ? {} : { beacon: this.#beacon }) };
      try {
        const verdict = this.verify(await fetchProof(this.#validators[number] as string, subject, options), subject);
        if (verdict.proved) {
          this.#next = number;
          return verdict;
        }
        refused = verdict;
      } catch (error) {
        if (error instanceof ProofError) refused = { error, ms: 0 };
        else if (!isMissing(failure)) failure = error;
      }
    }
    // A 404 goes first, so that no bad answer keeps an id from being looked up as an account.
    if (refused && !isMissing(failure)) return refused;
    throw failure;
  }

  async follow(): Promise<void> {
    for (let polls = 1; ; polls++) {
      try {
        const verdict = await this.ask({ finality: "newest" });
        const height = verdict.proved?.height;
        if (height === undefined || height <= this.#highest || polls % TURN === 0) this.#next++;
        at("state").textContent = "";
        if (height === undefined || height > this.#highest) {
          this.#highest = height ?? this.#highest;
          const newest = at("heights").firstElementChild;
          // A server that goes on lying does not push away what was true.
          if (verdict.error && newest?.querySelector(".refused")) newest.remove();
          at("heights").prepend(row(verdict));
          while (at("heights").childElementCount > ROWS) at("heights").lastElementChild?.remove();
        }
      } catch (error) {
        at("state").textContent = `No answer: ${messageOf(error)}. Trying again…`;
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  async lookUp(query: string): Promise<void> {
    const answer = at("answer");
    answer.hidden = false;
    // A later question takes this away, and with it the place for a late answer.
    const place = make("span", "", "Looking…");
    answer.replaceChildren(place);
    const notes: Content[] = [];
    try {
      place.replaceWith(...card(await this.#find(query, notes)), ...notes);
    } catch (error) {
      place.replaceWith(make("p", "", messageOf(error)), ...notes);
    }
  }

  /** What is said on the way and not proved goes into `notes`. */
  async #find(query: string, notes: Content[]): Promise<Verdict> {
    const text = query.trim().toLowerCase();
    if (/^\d{1,20}$/.test(text)) return this.ask({ finality: BigInt(text) });
    if (text.startsWith("quorate")) return this.ask({ account: readPayee(query).account });
    if (!/^[0-9a-f]{64}$/.test(text)) {
      throw new Error("Neither a height, a payee nor an id: payees begin with quorate1, ids have 64 hexadecimal digits.");
    }
    try {
      return await this.ask({ receipt: text });
    } catch (error) {
      if (!isMissing(error)) throw error;
    }
    notes.push(make("p", "", "A validator says that it knows no such transaction. That is not proved: it may be behind, "
      + "have pruned the receipt, or withhold it."));
    // What is no transaction may be an account.
    const verdict = await this.ask({ account: text });
    if (verdict.proved?.kind === "account") notes.pop();
    return verdict;
  }
}

function isMissing(error: unknown): boolean {
  return error instanceof FetchError && error.status === 404;
}

function messageOf(error: unknown): string {
  // What the package says of a failed fetch is for programmers.
  if (error instanceof TypeError && error.cause instanceof Error) return error.cause.message;
  if (!(error instanceof FetchError)) return error instanceof Error ? error.message : String(error);
  // Nothing in it may close the quotation or turn the line around.
  const word = error.message.slice(0, WORD_MAX).replace(/[^ -~]/g, " ");
  // With such a status `quorate explore` and proxies say that they cannot reach one.
  const who = error.status >= 500 ? "A validator or a server on the way to it" : "A validator";
  return `${who} says, unverified: “${word}${error.message.length > WORD_MAX ? "…" : ""}”`;
}

function badge({ proved, error, ms, expected }: Verdict): HTMLElement {
  const badge = error ? make("span", "verdict refused", `refused: ${error.code}`)
    : expected === undefined ? make("span", "verdict verified", "verified")
    : make("span", "verdict elsewhere", `verified, of shard ${proved?.shard}`);
  badge.title = error ? error.message : `in ${ms.toFixed(0)} ms`;
  return badge;
}

function row(verdict: Verdict): HTMLElement {
  const { proved } = verdict;
  const cells: Content[] = proved
    ? [link(String(proved.height)), timeOf(proved.time), make("code", "", `${proved.hash.slice(0, 16)}…`)]
    : ["?", "", ""];
  return make("tr", "", ...[...cells, badge(verdict)].map((cell) => make("td", "", cell)));
}

function table(head: string[], rows: Content[][]): HTMLElement {
  // The last column has the amounts.
  const line = (kind: string, cells: Content[]) =>
    make("tr", "", ...cells.map((cell, place) => make(kind, place === cells.length - 1 ? "number" : "", cell)));
  return make("table", "", make("thead", "", line("th", head)), make("tbody", "", ...rows.map((cells) => line("td", cells))));
}

function balances(of: Map<number, bigint>): Content {
  if (of.size === 0) return "nothing";
  return table(["Asset", "Atoms"], [...of].map(([asset, atoms]) => [String(asset), grouped(atoms)]));
}

/** What happened on a market, in a word or two. */
function named(event: MarketEvent): string {
  return event.kind === "refused" ? `a fill refused: ${event.reason}` : event.kind;
}

/** What is proved, in words. */
function told(proved: Proved): [string, [string, Content][]] {
  switch (proved.kind) {
    case "finality":
      return [`Height ${proved.height} is final`, []];
    case "account":
      return ["An account", [
        ["Account", link(proved.id)],
        ["Owner", make("code", "", `${proved.owner}, number ${proved.sub}`)],
        ["Free", balances(proved.free)],
        ...(proved.held.size ? [["Held", balances(proved.held)] as [string, Content]] : []),
      ]];
    case "no-account":
      return ["There is no such account", [["Account", make("code", "", proved.id)]]];
    case "asset":
      return [`Asset ${proved.id}`, [["Supply", grouped(proved.supply)], ["Fees", grouped(proved.fees)]]];
    case "receipt": {
      const id: [string, Content] = ["Transaction", make("code", "", proved.transaction)];
      if (proved.outcome === "rejected") {
        const mind = "It may have been applied at another height: this does not deny it.";
        return [`A transaction that was refused at this height: ${proved.reason}`, [id, ["Mind", mind]]];
      }
      const head = ["Account", "Asset", ...(proved.outcome === "market" ? ["Balance"] : []), "Atoms"];
      const changes = proved.changes.map((of) =>
        [link(of.account), String(of.asset), ...("bucket" in of ? [String(of.bucket)] : []), grouped(of.change)]);
      const events = proved.outcome === "market" && proved.events.length
        ? [["Events", proved.events.map(named).join(", ")] as [string, Content]] : [];
      const mind = "If it submitted an atomic transaction, that may abort all the same. If it paid to another shard, "
        + "this proves that the money left, not that it arrived.";
      return ["A transaction that was applied", [id, ["Changes", table(head, changes)], ...events, ["Mind", mind]]];
    }
    case "entry":
      return ["An entry of a market", [["Key", make("code", "", proved.key)], ["Value", make("code", "", proved.value)]]];
  }
}

function card(verdict: Verdict): Content[] {
  const { proved, error } = verdict;
  const titled = (title: string) => make("div", "title", make("h2", "", title), badge(verdict));
  if (!proved) return [titled("Not proved"), make("p", "", error?.message ?? "")];
  const [title, facts] = told(proved);
  if (verdict.mind) facts.push(["Mind", verdict.mind]);
  if (proved.shard !== UNSHARDED) facts.push(["Losses", LOSS]);
  const elsewhere = verdict.expected === undefined ? []
    : [make("p", "warning", `This file is of shard ${proved.shard}; this page is for shard ${verdict.expected}.`)];
  const height = proved.newest === proved.height ? `${proved.height}` : `${proved.height}, under the signature of ${proved.newest}`;
  const all: [string, Content][] = [...facts, ["Height", height], ["Time", timeOf(proved.time, " UTC")],
    ["Shard, epoch", `${proved.shard}, ${proved.epoch}`], ["Header", make("code", "", proved.hash)]];
  const list = make("dl", "", ...all.flatMap(([name, value]) => [make("dt", "", name), make("dd", "", value)]));
  return [titled(title), ...elsewhere, list];
}

async function start(): Promise<void> {
  const answer = await fetch("network.json");
  if (!answer.ok) throw new Error("there is no network.json beside this page");
  const network = await answer.json() as Network;
  const explorer = new Explorer(network);
  const whose = "network" in network.pin ? `the beacon of network ${network.pin.network}` : `chain ${network.pin.chain}`;
  at("trust").replaceChildren("Checks everything itself, with the key ", make("code", "", `${network.pin.groupKey.slice(0, 16)}…`),
    ` of ${whose.slice(0, -48)}…`);
  const shard = network.shard ?? ("shard" in network.pin ? network.pin.shard : undefined);
  if (shard !== UNSHARDED) at("loss").textContent = LOSS;
  if (shard !== UNSHARDED && shard !== undefined) {
    at("name").append(`, shard ${shard}`);
    document.title += `, shard ${shard}`;
  }

  const query = at("query") as HTMLInputElement;
  const fromAddress = () => {
    // Heights and ids have nothing that is escaped.
    const asked = location.hash.slice(1);
    if (!asked) return;
    query.value = asked;
    void explorer.lookUp(asked);
  };
  at("search").addEventListener("submit", (event) => {
    event.preventDefault();
    const asked = query.value.trim();
    // Not by `hashchange`, until which the last answer would stand under the new question.
    if (location.hash !== `#${asked}`) history.pushState(null, "", `#${asked}`);
    void explorer.lookUp(asked);
  });
  addEventListener("hashchange", fromAddress);
  at("file").addEventListener("change", async (event) => {
    const input = event.target as HTMLInputElement;
    const file = input.files?.[0];
    if (!file) return;
    const verdict = explorer.verify(new Uint8Array(await file.arrayBuffer()));
    query.value = "";
    at("answer").hidden = false;
    at("answer").replaceChildren(...card(verdict));
    input.value = "";
  });
  fromAddress();
  await explorer.follow();
}

start().catch((error: unknown) => {
  at("trust").textContent = `This page cannot start: ${messageOf(error)}`;
});
