/**
 * Renders a part of the page as text. Its components are pure functions, so calling them is enough.
 */

import type { ComponentChildren, FunctionComponent, VNode } from 'preact';

const LEFT_OUT = new Set(['children', 'key']);

export function markupOf(drawn: ComponentChildren): string {
  if (Array.isArray(drawn))
    return drawn.map((child: ComponentChildren) => markupOf(child)).join('');
  if (drawn === null || drawn === undefined || typeof drawn === 'boolean') return '';
  if (typeof drawn !== 'object') return String(drawn);
  const { type, props } = drawn as VNode<Record<string, unknown>>;
  const inner = markupOf(props.children);
  if (typeof type === 'function') return markupOf((type as FunctionComponent<unknown>)(props));
  const attributes = Object.entries(props).flatMap(([name, value]) => {
    const isSaid = !LEFT_OUT.has(name) && ['string', 'number'].includes(typeof value);
    return isSaid ? [` ${name}="${String(value)}"`] : value === true ? [` ${name}`] : [];
  });
  return `<${type}${attributes.join('')}>${inner}</${type}>`;
}

/** The text alone, one line for each element that has some. */
export function textOf(drawn: ComponentChildren): readonly string[] {
  const parts = markupOf(drawn).split(/<[^>]*>/);
  return parts.map((part) => part.trim()).filter((part) => part !== '');
}
