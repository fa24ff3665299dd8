import { defineMachine, replicate } from 'omnikv';

const seats = defineMachine({
  name: 'seats/1',
  initial: () => ({ rows: [], prices: Object.freeze({ front: 30n }) }),
  apply(state, { seat, name }) {
    if (seat !== undefined) state.rows[seat] = name;
    return state.rows.length;
  },
});

export function startSeats() {
  return replicate(seats, { dir: 'machine/1', node: 1, peers: { 1: 'machine/1.sock' }, countDowntime: true });
}
