/** Collects an answer to a Redis read that the leader sends in several parts. */

export interface AnswerPart {
  readonly bytes: Uint8Array;
  /** The id under which `redisMore` gets the next part, or 0 after the last one. */
  readonly nextId: number;
}

export async function fetchParts(
  first: AnswerPart,
  fetchPart: (id: number) => Promise<AnswerPart>,
): Promise<Uint8Array[]> {
  const parts = [first.bytes];
  for (let part = first; part.nextId !== 0;) {
    part = await fetchPart(part.nextId);
    parts.push(part.bytes);
  }
  return parts;
}
