import { expect, test } from 'vitest';
import { findJinjaFaultLine } from '../../../../src/vm/boot-files/user-data/jinja.ts';

const INFIX_SYMBOLS = ['*', '**', '/', '//', '%', '~', '<', '<=', '>', '>=', '==', '!='];

test.for([...INFIX_SYMBOLS, '+', '-', 'and', 'or', 'in', 'is'])('%s needs a right operand', (operator) => {
  expect(findJinjaFaultLine(`\n{{ a ${operator} }}`)).toBe(2);
  expect(findJinjaFaultLine(`\n{% if a ${operator} %}\n{% endif %}`)).toBe(2);
  expect(findJinjaFaultLine(`\n{{ a ${operator} none }}`)).toBeNull();
});

test.for(INFIX_SYMBOLS)('%s needs a left operand', (operator) => {
  expect(findJinjaFaultLine(`\n{{ ${operator} a }}`)).toBe(2);
});

test.for([
  '{% if a %}{% endif a %}',
  '{% if a %}{% endifü %}',
  '{%\ufeff if a %}{% endif %}',
  '{% raw\ufeff %}{% endraw %}',
])('%j has stray text in a tag', (template) => {
  expect(findJinjaFaultLine(template)).toBe(1);
});

test('a doubled percent sign at the end of a statement is a fault', () => {
  expect(findJinjaFaultLine('{% for n in [1] %%}\n{% endfor %}')).toBe(1);
  expect(findJinjaFaultLine('{% for n in [1] %}\n{% endfor %%}')).toBe(2);
});

test.for([
  '{{- a -}}',
  '{%+ if a +%}{%- endif -%}',
  '{{ -1 }}',
  '{% block a %}{% endblock a %}',
  '{{ endpoint.url }}',
  '\ufeff{{ "\ufeff" }}',
  '{{ "%d%%" % 1 }}',
  '{{ a.in }}',
  '{{ a ~ domain }}',
])('%s is valid', (template) => {
  expect(findJinjaFaultLine(template)).toBeNull();
});
