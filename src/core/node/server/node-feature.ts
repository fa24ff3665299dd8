/** What a feature adds to a node of the store. */
export interface NodeFeature {
  readonly name: string;
}
