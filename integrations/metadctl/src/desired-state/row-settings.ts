import { existsSync, realpathSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { reasonOf } from '@metad/cluster-api/internal';
import { InvalidArgumentError } from 'commander';
import { DITTO } from '../csv/cells.ts';
import { metaKeyOf, textAt } from '../csv/columns.ts';
import { fixNetwork, type NamedRow } from '../csv/row-names.ts';
import { parseNetwork, parseProfiles } from '../framework/argument-parsers.ts';
import { type BootFiles, readBootFiles } from '../framework/boot-files.ts';
import { CommandError } from '../framework/command-error.ts';
import type { MetaValues } from '../framework/meta-values.ts';
import { parseName } from './read-sections.ts';
import { HOST_SETTINGS } from './setting-schemas.ts';

/** What a row of a table sets besides addresses and data. An empty cell sets nothing. */
export interface RowSettings {
  readonly tenant?: string | undefined;
  readonly bootFiles?: BootFiles | undefined;
  readonly profiles?: string[] | undefined;
  readonly meta: MetaValues;
}

/** Inventories write these for an empty cell. As a tenant, such a text would give unrelated hosts one owner. */
const PLACEHOLDER = /^(?:[-–—?]+|#?n\/a)$/i;

function settingText(row: NamedRow, at: number): string {
  return textAt(row, at).replace(PLACEHOLDER, '');
}

/** People capitalize names in a spreadsheet, and the name of a network has no capitals. */
function writtenNetwork(row: NamedRow): string {
  return settingText(row, row.columns.network).toLowerCase();
}

export class RowSettingsReader {
  /** By network: the text of the first cell that specifies the network, and that cell's location. */
  readonly networks = new Map<string, { readonly written: string; readonly where: string }>();
  readonly #folder: string;
  readonly #fixesNames: boolean;
  /** By the text of the cell. Many rows name the same files. */
  readonly #bootFiles = new Map<string, BootFiles>();

  /** For standard input, `file` has no folder, so the paths in its cells start at the working directory. */
  constructor(file: string, { fixesNames }: { readonly fixesNames: boolean }) {
    this.#folder = dirname(file);
    this.#fixesNames = fixesNames;
  }

  /** Returns the network in the row's cell, which may be invalid. Undefined without one. */
  networkOf(row: NamedRow): string | undefined {
    const written = writtenNetwork(row);
    return (this.#fixesNames ? fixNetwork(written) : written) || undefined;
  }

  /** Throws a FileError if a cell is invalid, also that of the network. */
  read(row: NamedRow, where: () => string): RowSettings {
    const parse = <T>(parser: (text: string) => T, text: string | undefined) =>
      text ? parseName(parser, text, where) : undefined;
    parse((text) => this.#checkNetwork(text, where), writtenNetwork(row));
    const meta = new Map<string, string>();
    for (const at of row.columns.meta) {
      const value = parse(parseMetaValue, textAt(row, at));
      if (value !== undefined) meta.set(metaKeyOf(row.header.cells[at] ?? ''), value);
    }
    return {
      meta,
      profiles: parse(parseProfiles, settingText(row, row.columns.profiles)),
      tenant: parse(parseTenant, settingText(row, row.columns.tenant)),
      bootFiles: parse((text) => this.#readBootFiles(text), settingText(row, row.columns.cloudInit)),
    };
  }

  /** Two networks must not become one, because their tenants may have the same addresses. */
  #checkNetwork(written: string, where: () => string): void {
    const network = fixNetwork(written);
    if (network !== written && !this.#fixesNames)
      throw new InvalidArgumentError(`With --fix-names, this network becomes ${network}.`);
    const first = this.networks.get(parseNetwork(network)) ?? { written, where: where() };
    this.networks.set(network, first);
    if (first.written !== written)
      throw new InvalidArgumentError(
        `This value would get the same network name, ${network}, as ${JSON.stringify(first.written)} in ${first.where}; rename one.`,
      );
  }

  #readBootFiles(text: string): BootFiles {
    const known = this.#bootFiles.get(text);
    if (known !== undefined) return known;
    if (/^#|\n/.test(text)) throw new InvalidArgumentError('Expected the path of a file, not its content.');
    const written = text.replaceAll('\\', '/');
    const path = written.startsWith('/') ? written : join(this.#folder, written);
    this.#expectNearby(path);
    try {
      const files = readBootFiles(path);
      this.#bootFiles.set(text, files);
      return files;
    } catch (error) {
      throw error instanceof CommandError ? new InvalidArgumentError(error.message) : error;
    }
  }

  /** Other people fill in a spreadsheet. They must not make a guest receive any file of the operator's machine. */
  #expectNearby(path: string): void {
    if (!existsSync(path)) throw new InvalidArgumentError(`There is no file or folder ${resolve(path)}.`);
    let real: string;
    try {
      real = realpathSync(path);
    } catch (error) {
      throw new InvalidArgumentError(`Cannot read ${resolve(path)}: ${reasonOf(error)}.`);
    }
    if (!join(real, sep).startsWith(join(realpathSync(this.#folder), sep)))
      throw new InvalidArgumentError(
        `Expected a file or a folder inside the folder that contains the table, ${resolve(this.#folder)}.`,
      );
  }
}

function parseMetaValue(text: string): string {
  if (DITTO.test(text))
    throw new InvalidArgumentError('Write the value instead of a ditto mark ("same as above").');
  return text;
}

function parseTenant(text: string): string {
  if (DITTO.test(text))
    throw new InvalidArgumentError('Write the tenant instead of a ditto mark ("same as above").');
  if (HOST_SETTINGS.tenant.safeParse(text).success) return text;
  throw new InvalidArgumentError('A tenant name has up to 255 printable characters.');
}
