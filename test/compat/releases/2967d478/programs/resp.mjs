import { connect } from 'node:net';

/** Opens a connection to a gateway. `target` is the path of a socket, or an open stream. */
export function openRedis(target) {
  const socket = (typeof target === 'string' ? connect(target) : target).setEncoding('latin1');
  const chunks = socket[Symbol.asyncIterator]();
  let input = '';
  const take = async (lengthOf) => {
    while (lengthOf() === undefined) {
      const { done, value } = await chunks.next();
      if (done) throw new Error('the gateway closed the connection');
      input += value;
    }
    const text = input.slice(0, lengthOf());
    input = input.slice(text.length);
    return text;
  };
  /** Returns a reply's bytes and its value. For an error, only the first word is promised. */
  const reply = async () => {
    let bytes = await take(() => (input.includes('\r\n') ? input.indexOf('\r\n') + 2 : undefined));
    const [type, line] = [bytes[0], bytes.slice(1, -2)];
    const count = Number(line);
    if (type === '-') return { bytes: `-${line.split(' ')[0]}`, value: `-${line.split(' ')[0]}` };
    if (type === '_' || ('$*'.includes(type) && count < 0)) return { bytes, value: null };
    if ('$='.includes(type)) {
      const text = await take(() => (input.length >= count + 2 ? count + 2 : undefined));
      return { bytes: bytes + text, value: text.slice(0, -2) };
    }
    if (!'*~>%'.includes(type)) return { bytes, value: type === ':' ? count : line };
    const value = [];
    while (value.length < (type === '%' ? 2 * count : count)) {
      const item = await reply();
      bytes += item.bytes;
      value.push(item.value);
    }
    return { bytes, value };
  };
  /** A command is an array, or a string with spaces between its words. */
  const send = (command) => {
    const words = typeof command === 'string' ? command.split(' ') : command;
    socket.write(`*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`, 'latin1');
    return reply();
  };
  return { send, reply, call: async (command) => (await send(command)).value, close: () => socket.destroy() };
}
