import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Browser, Locator, Page } from 'playwright-core';
import { expect } from 'vitest';

const LIMIT_MS = 60_000;
export const PATIENT = { timeout: LIMIT_MS, interval: 25 };
/** Of a destructive button. */
export const RED = 'rgb(201, 42, 42)';
const WIDE = { width: 1280, height: 800 };
const NARROW = { width: 360, height: 800 };
const AXE = fileURLToPath(import.meta.resolve('axe-core/axe.min.js'));

/** One tab with the console. It finds things as a user does, by role and text, and waits for them. */
export class Tab {
  /** Exceptions, breaches of the page's policy, and requests that left the console's address. */
  readonly incidents: string[] = [];
  readonly urls: string[] = [];
  /** The browser's own questions, and whether the user says yes to them. */
  readonly questions: string[] = [];
  agrees = true;
  readonly page: Page;
  /** The address of the manage port, as the browser knows it. */
  readonly base: string;

  static async open(browser: Browser, base: string): Promise<Tab> {
    return new Tab(await browser.newPage({ viewport: WIDE }), base);
  }

  constructor(page: Page, base: string) {
    this.page = page;
    this.base = base;
    page.setDefaultTimeout(LIMIT_MS);
    page.on('pageerror', (error) => this.incidents.push(String(error.stack)));
    page.on('console', (message) => {
      // The browser logs each 404 and each broken connection.
      const isExpected = message.type() !== 'error' || message.text().startsWith('Failed to load resource');
      if (!isExpected) this.incidents.push(message.text());
    });
    page.on('request', (request) => {
      this.urls.push(request.url());
      if (!request.url().startsWith(`${base}/`)) this.incidents.push(`request for ${request.url()}`);
    });
    page.on('dialog', (dialog) => {
      this.questions.push(dialog.message());
      void (this.agrees ? dialog.accept() : dialog.dismiss());
    });
  }

  /** Begins a new session on an empty page, without drafts and masks. That is much cheaper than a new tab. */
  async restart(token: string): Promise<void> {
    this.agrees = true;
    await this.page.emulateMedia({ colorScheme: 'light' });
    await this.page.setViewportSize(WIDE);
    await this.go('#/nowhere');
    const signOut = this.button('Sign out');
    await signOut.or(this.field('Token')).waitFor();
    // The stage revokes the previous token meanwhile, so the button may vanish at any time. `click` would wait for it.
    await signOut.evaluateAll(([button]) => button?.dispatchEvent(new Event('click')));
    await this.signIn(token);
    await this.field('Mask values').uncheck();
  }

  async go(fragment: string): Promise<void> {
    await this.page.goto(`${this.base}/console/${fragment}`);
    // The browser sends this event later. Until then, a test would find the buttons of the previous page.
    await this.page.evaluate(
      'dispatchEvent(new HashChangeEvent("hashchange")); new Promise((done) => setTimeout(done))',
    );
  }

  async signIn(token: string): Promise<void> {
    await this.field('Token').fill(token);
    await this.page.keyboard.press('Enter');
  }

  button(name: string): Locator {
    return this.page.getByRole('button', { name, exact: true });
  }

  field(label: string): Locator {
    return this.page.getByLabel(label, { exact: true }).and(this.page.locator('input, textarea, select'));
  }

  region(name: string): Locator {
    return this.page.getByRole('region', { name, exact: true });
  }

  link(name: string): Locator {
    return this.page.getByRole('link', { name, exact: true });
  }

  rows(table: string): Locator {
    return this.region(table).locator('tbody tr');
  }

  get dialog(): Locator {
    return this.page.getByRole('dialog');
  }

  /** Pastes through the browser's clipboard, at the caret of a field. */
  async paste(field: Locator, text: string): Promise<void> {
    await this.page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await field.focus();
    await this.page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(text)})`);
    await this.page.keyboard.press('Control+V');
  }

  sees(text: string | RegExp): Promise<void> {
    return this.page.getByText(text).first().waitFor();
  }

  /** Waits until the element has the focus. */
  focuses(element: Locator): Promise<void> {
    return element.and(this.page.locator(':focus')).waitFor();
  }

  /** Waits until the elements have these texts, with single spaces. */
  async shows(elements: Locator, texts: readonly unknown[]): Promise<void> {
    const read = async () => (await elements.allInnerTexts()).map((text) => text.replace(/\s+/g, ' ').trim());
    await expect.poll(read, PATIENT).toEqual(texts);
  }

  /** Presses a button that sends a write, and waits until its form has closed. A failure shows the alerts of the page. */
  async submit(name: string): Promise<void> {
    const button = this.button(name);
    await button.click();
    const outcome = async () =>
      (await button.count()) === 0 ? 'closed' : await this.page.getByRole('alert').allInnerTexts();
    await expect.poll(outcome, PATIENT).toBe('closed');
  }

  /** The colour of a button while the mouse is elsewhere, and whether it shows without scrolling. */
  async lookOf(name: string): Promise<{ colour: string; isInView: boolean }> {
    await this.page.mouse.move(0, 0);
    const box = await this.button(name).boundingBox();
    const look = `(() => {
      const top = document.elementFromPoint(${(box?.x ?? 0) + 5}, ${(box?.y ?? 0) + (box?.height ?? 0) - 2});
      return { colour: top && getComputedStyle(top).backgroundColor, isInView: top?.textContent === ${JSON.stringify(name)} };
    })()`;
    return this.page.evaluate(look);
  }

  /** Expects that axe-core finds nothing in the light and the dark theme, and that a narrow window needs no scrolling sideways. */
  async expectAccessible(): Promise<void> {
    const { page } = this;
    if (await page.evaluate('typeof axe === "undefined"')) await page.evaluate(readFileSync(AXE, 'utf8'));
    const violations = (options: object) => () =>
      page.evaluate(`axe.run(${JSON.stringify({ preload: false, resultTypes: ['violations'], ...options })})
        .then(({ violations }) => violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html)))`);
    // The page is live, and may change under a run. A real violation stays.
    await expect.poll(violations({}), PATIENT).toEqual([]);
    await page.emulateMedia({ colorScheme: 'dark' });
    await expect.poll(violations({ runOnly: ['color-contrast'] }), PATIENT).toEqual([]);
    await page.emulateMedia({ colorScheme: 'light' });
    await page.setViewportSize(NARROW);
    const overflow = `Math.max(...[...document.querySelectorAll('html, main, .side, .side nav')].map((one) => one.scrollWidth - one.clientWidth))`;
    await expect.poll(() => page.evaluate(overflow), PATIENT).toBe(0);
    await page.setViewportSize(WIDE);
  }
}
