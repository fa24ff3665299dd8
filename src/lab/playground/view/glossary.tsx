import type { JSX } from 'preact';

const TERMS = {
  Majority:
    'Two of three servers, or three of five, are a majority or quorum. Any two majorities share a server.',
  Ballot:
    'A ballot names one attempt to lead: 2@3 is attempt 2, by server 3. The higher attempt wins, and then the higher server.',
  Promise:
    'A server’s promise is the highest ballot that it has agreed to follow. It rejects every lower one, even after a crash.',
  'Accepted round':
    'This is the ballot of the last leader whose log the server accepted. It tells a new leader which log is the most recent.',
  'Safe and decided':
    'An entry is safe once a majority has it on disk in the same ballot, which is their accepted round. A server marks it as decided when it learns that.',
  'Election ring':
    'The ring around a server has three parts, which fill in turn: it has no working leader, a majority answers its heartbeats, and none of those has a leader either. If all three hold for one round of heartbeats, and its disk keeps up, it starts an election. A leader also starts one to win back a server that is stuck on a higher ballot.',
  Agreement:
    'After each step, the page checks that no two servers have ever decided different entries at one position, and that a majority has each decided entry on disk.',
  'Message fields':
    '“accepted 2 in 1@1” is a log of two entries with accepted round 1@1, and “decided 1” says that the first is decided. [0, 2) are the entries 0 and 1. The suffix of a Promise holds the entries that the new leader may lack.',
  'Keyboard and links':
    'The keys ← and → take a step, P plays or pauses, and Esc closes the details. This page’s address holds your run, so you can share it as a link.',
};

export function Glossary(): JSX.Element {
  return (
    <footer>
      <dl>
        {Object.entries(TERMS).map(([term, meaning]) => (
          <div key={term}>
            <dt>{term}</dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
    </footer>
  );
}
