import { defineMachine, replicate } from 'omnikv';

const seats = defineMachine({
  name: 'seats/1',
  initial: () => ({ rows: [] }),
  apply(state, { seat, name }) {
    if (state.rows[seat] !== undefined) throw new Error(`seat ${seat} is taken`);
    state.rows[seat] = name;
    return state.rows.length;
  },
});

export function startSeats() {
  return replicate(seats, { dir: 'machine/1', node: 1, peers: { 1: 'machine/1.sock' } });
}
