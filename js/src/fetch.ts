import { join, Reader, whole } from "./bytes.js";

/** What to ask a validator for. */
export type Subject =
  /** That a height is final; `"newest"` for the highest certified one. */
  | { finality: number | bigint | "newest" }
  /** What an account has, at one of the last 256 heights or at the newest. */
  | { account: string; height?: number | bigint }
  /** What became of a transaction. */
  | { receipt: string };

export interface FetchOptions {
  /** `listen.http` of a validator of the beacon: the file then starts from the beacon's key. */
  beacon?: string | URL;
  /** Ends the wait for a silent validator: `AbortSignal.timeout(10_000)`. */
  signal?: AbortSignal;
}

/** Files are a few thousand bytes long; receipts of the largest operations have some million. */
const BYTES_MAX = 16 * 1024 * 1024;

/** A validator's refusal, or an answer that is none. */
export class FetchError extends Error {
  override readonly name = "FetchError";
  /** The status of HTTP: 404 if there is no such thing, 503 if there is none yet. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

async function get(url: string | URL, path: string, signal: AbortSignal | undefined): Promise<Uint8Array> {
  const base = String(url).replace(/\/+$/, "");
  const answer = await fetch(`${base}${path}`, signal ? { signal } : {}).catch((cause: unknown) => {
    throw signal?.aborted ? cause : new TypeError(`no answer from ${base}: is that the listen.http of a running validator?`, { cause });
  });
  const body = answer.body?.getReader();
  // React Native has no streams, and gives an answer whole.
  let bytes = body ? new Uint8Array() : new Uint8Array(await answer.arrayBuffer());
  let length = bytes.length;
  for (let part; length <= BYTES_MAX && (part = (await body?.read())?.value); length += part.length) {
    // The room doubles, so that small parts cost no more than large ones.
    if (length + part.length > bytes.length) bytes = join(bytes, bytes, part);
    bytes.set(part, length);
  }
  if (length > BYTES_MAX) {
    await body?.cancel();
    throw new FetchError(answer.status, `the answer of ${base} is too long`);
  }
  bytes = bytes.slice(0, length);
  if (!answer.ok) throw new FetchError(answer.status, new TextDecoder().decode(bytes).trim() || answer.statusText);
  return bytes;
}

function pathOf(subject: Subject): string {
  const { finality, receipt, account, height } = { ...subject } as Record<string, string | number | bigint | undefined>;
  if (finality !== undefined) return `finality${finality === "newest" ? "" : `/${whole(finality as number, 64, "finality")}`}`;
  if (typeof receipt === "string") return `receipt/${encodeURIComponent(receipt)}`;
  if (typeof account !== "string") throw new TypeError("ask for { finality }, { account } or { receipt }; ids are hexadecimal");
  return `account/${encodeURIComponent(account)}${height === undefined ? "" : `?height=${whole(height as number, 64, "height")}`}`;
}

/**
 * Asks a validator's `listen.http` for a `.proof` file. Nothing in it is checked: `LightClient.verify` does that.
 * @throws {FetchError} if the validator refuses.
 * @throws {TypeError} if it cannot be reached, as `fetch` does.
 */
export async function fetchProof(url: string | URL, subject: Subject, options: FetchOptions = {}): Promise<Uint8Array> {
  const file = await get(url, `/proof/${pathOf(subject)}`, options.signal);
  if (options.beacon === undefined) return file;
  const reader = new Reader(file);
  const version = reader.take(2);
  // Where committees have keys of their own, validators know the beacon's word for them.
  if (reader.small(1) !== 1) return file;
  const shard = reader.small(4);
  const epoch = reader.big(8);
  const key = await get(options.beacon, `/proof/key/${shard}`, options.signal);
  const entry = new Reader(key);
  entry.take(KEY_AT);
  if (entry.small(4) !== shard || entry.big(8) !== epoch) {
    throw new FetchError(503, `the beacon names another committee of shard ${shard} than that of epoch ${epoch}: ask again`);
  }
  return join(version, key, file.subarray(reader.at));
}

/** Where the shard's entry stands in what a beacon says of its key. */
const KEY_AT = 1 + 3 * 8 + 3 * 32 + 48 + 8 + 32 + 4;
