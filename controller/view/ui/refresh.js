// Refreshes the page in place, so that the reader keeps the focus, the selection and the line being read. Without scripts,
// the page reloads itself instead.
"use strict";
(() => {
  const interval = 5000, timeout = 12000;
  document.documentElement.dataset.scripted = "";

  // keyOf identifies a node across refreshes, or returns "". A command is its own key, so that a selected command never
  // turns into another one.
  const keyOf = (node) => {
    if (node.nodeType !== Node.ELEMENT_NODE) return "";
    if (node.matches(".command")) return node.textContent;
    return node.id || node.dataset.key || node.getAttribute("aria-labelledby") || node.getAttribute("href") || "";
  };
  const same = (a, b) => a.nodeName === b.nodeName && keyOf(a) === keyOf(b);

  // updateText replaces only the part that differs, which preserves a selection in the rest.
  const updateText = (node, text) => {
    const old = node.data, shorter = Math.min(old.length, text.length);
    let start = 0, end = 0;
    while (start < shorter && old[start] === text[start]) start++;
    while (end < shorter - start && old.at(-1 - end) === text.at(-1 - end)) end++;
    node.replaceData(start, old.length - start - end, text.slice(start, text.length - end));
  };

  // counterpart returns the node from cursor on that corresponds to wanted, or null. It passes no node that is still needed,
  // unless wanted has a key.
  const counterpart = (cursor, wanted, fresh) => {
    if (wanted.nodeType !== Node.ELEMENT_NODE) return cursor?.nodeType === wanted.nodeType ? cursor : null;
    for (let node = cursor; node; node = node.nextSibling) {
      if (keyOf(wanted) ? same(node, wanted) : node.isEqualNode(wanted)) return node;
      if (!keyOf(wanted) && keyOf(node)) break;
    }
    const needed = cursor && fresh.some((other) => other.isEqualNode(cursor));
    return cursor && same(cursor, wanted) && !needed ? cursor : null;
  };

  // update makes node equal to wanted, and leaves unchanged descendants in place.
  const update = (node, wanted) => {
    if (node.isEqualNode(wanted)) return;
    if (node.nodeType !== Node.ELEMENT_NODE) return updateText(node, wanted.data);
    for (const name of node.getAttributeNames()) if (!wanted.hasAttribute(name)) node.removeAttribute(name);
    for (const { name, value } of wanted.attributes) if (node.getAttribute(name) !== value) node.setAttribute(name, value);
    const fresh = [...wanted.childNodes], keys = new Set(fresh.map(keyOf));
    for (const child of [...node.childNodes]) if (keyOf(child) && !keys.has(keyOf(child))) child.remove();
    let cursor = node.firstChild;
    const removeUpTo = (end) => {
      while (cursor !== end) {
        const next = cursor.nextSibling;
        cursor.remove();
        cursor = next;
      }
    };
    while (fresh.length > 0) {
      const child = fresh.shift(), found = counterpart(cursor, child, fresh);
      if (!found) {
        node.insertBefore(child, cursor);
        continue;
      }
      removeUpTo(found);
      update(found, child);
      cursor = found.nextSibling;
    }
    removeUpTo(null);
  };

  /** @param {Element} element */
  const isVisible = (element) => element.getClientRects().length > 0 && !element.matches("details:not([open]) > :not(summary), details:not([open]) > :not(summary) *");
  /** @param {Element} element */
  const unfold = (element) => element.closest("details")?.setAttribute("open", "");

  // visibleLines returns the lines on the screen with their positions, starting in the middle. It returns none at the top of
  // the page, where a new problem must come into view.
  const visibleLines = () => {
    if (scrollY === 0) return [];
    const distance = (line) => Math.abs(line.top - innerHeight / 2);
    return [...document.querySelectorAll("main :is(h2, h3, p, li, tr, dd, figure)")]
      .filter(isVisible)
      .map((node) => ({ node, top: node.getBoundingClientRect().top }))
      .filter((line) => line.top >= 0 && line.top < innerHeight)
      .sort((a, b) => distance(a) - distance(b));
  };

  /** topOnScreen returns the position of an element of the page's content, or null unless it is on the screen. @param {Element} element */
  const topOnScreen = (element) => {
    if (!element?.matches("main *") || !isVisible(element)) return null;
    const { top, bottom } = element.getBoundingClientRect();
    return top >= 0 && bottom <= innerHeight ? top : null;
  };

  /** textOf returns the text between two points. @param {Node} from @param {number} start @param {Node} to @param {number} end */
  const textOf = (from, start, to, end) => {
    const range = new Range();
    range.setStart(from, start);
    range.setEnd(to, end);
    return range.toString();
  };

  /** @typedef {{text: string, before: string, after: string}} Quote A selected text, with its surroundings. */

  /** selectedQuote returns what is selected, or null. @returns {Quote | null} */
  const selectedQuote = () => {
    const selection = getSelection(), body = document.body, context = 60;
    const range = selection.rangeCount > 0 ? selection.getRangeAt(0) : null;
    if (!range?.toString().trim()) return null;
    return {
      text: range.toString(),
      before: textOf(body, 0, range.startContainer, range.startOffset).slice(-context),
      after: textOf(range.endContainer, range.endOffset, body, body.childNodes.length).slice(0, context),
    };
  };

  /**
   * findQuote returns the range that has a quote's text, or null. Of several, it prefers a visible one, and then the one whose
   * surroundings are most like the quote's.
   * @param {Quote} quote @returns {Range | null}
   */
  const findQuote = ({ text, before, after }) => {
    const pieces = [], walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    let all = "", best = null, bestScore = -1;
    while (walker.nextNode()) {
      pieces.push({ node: walker.currentNode, start: all.length });
      all += walker.currentNode.data;
    }
    for (let start = all.indexOf(text), tries = 0; start >= 0 && tries < 200; start = all.indexOf(text, start + 1), tries++) {
      const end = start + text.length, first = pieces.findLast((p) => p.start <= start), last = pieces.findLast((p) => p.start < end);
      let left = 0, right = 0;
      while (left < before.length && all[start - 1 - left] === before.at(-1 - left)) left++;
      while (right < after.length && all[end + right] === after[right]) right++;
      const score = left + right + (isVisible(first.node.parentElement) ? before.length + after.length + 1 : 0);
      if (score <= bestScore) continue;
      [best, bestScore] = [new Range(), score];
      best.setStart(first.node, start - first.start);
      best.setEnd(last.node, end - last.start);
    }
    return best;
  };

  /** restoreSelection selects a quote again if the refresh has moved it, and unfolds it. @param {Quote | null} quote */
  const restoreSelection = (quote) => {
    const range = quote && selectedQuote()?.text !== quote.text ? findQuote(quote) : null;
    if (!range) return;
    if (!isVisible(range.startContainer.parentElement)) unfold(range.startContainer.parentElement);
    getSelection().setBaseAndExtent(range.startContainer, range.startOffset, range.endContainer, range.endOffset);
  };

  /**
   * marksOf returns what identifies a fold. One with cases is known by each of them, because a failover's steps regroup them.
   * @param {Element} fold
   */
  const marksOf = (fold) => fold.matches(".cases") ? [...fold.querySelectorAll(":scope > .folded > [data-key]")].map(keyOf) : [keyOf(fold)];

  /** foldsWith returns the folds in root that have any of the marks. @param {ParentNode} root @param {Set<string>} marks */
  const foldsWith = (root, marks) => [...root.querySelectorAll("details")].filter((fold) => marksOf(fold).some((mark) => marks.has(mark)));

  // show displays a new version of the page. Folds stay open, and whatever has moved gets its focus or selection back.
  const show = (page) => {
    const lines = visibleLines(), focused = document.activeElement, quote = selectedQuote(), focusTop = topOnScreen(focused);
    for (const fold of foldsWith(page, new Set([...document.querySelectorAll("details[open]")].flatMap(marksOf)))) fold.open = true;
    const ownFold = focused?.closest("article, .rows > div")?.querySelector(".cases"), ownCases = new Set(ownFold ? marksOf(ownFold) : []);
    const owner = (node) => keyOf(node) || keyOf(node.parentElement), key = focused ? owner(focused) : "";
    document.title = page.title;
    update(document.body, page.body);
    if (focused && !focused.isConnected) {
      const twins = [...document.getElementsByTagName(focused.localName)].filter((node) => owner(node) === key && node.tabIndex >= 0);
      const fold = foldsWith(document, ownCases)[0], inOwnFold = twins.find((node) => ownFold?.contains(focused) && fold?.contains(node));
      const twin = inOwnFold ?? twins.find(isVisible) ?? twins[0] ?? fold?.querySelector("summary");
      if (twin && !isVisible(twin)) unfold(twin);
      twin?.focus({ preventScroll: true });
    }
    restoreSelection(quote);
    const line = lines.find((l) => l.node.isConnected);
    if (line) scrollBy(0, line.node.getBoundingClientRect().top - line.top);
    // The focus takes precedence over that line, because cards change their order.
    const focus = document.activeElement;
    if (focusTop !== null && focus.matches("main *") && topOnScreen(focus) === null) scrollBy(0, focus.getBoundingClientRect().top - focusTop);
  };

  /** whyNotRefreshed explains an HTTP status. @param {number} status */
  const whyNotRefreshed = (status) => {
    if (status === 202) return "nodefence is still reading the cluster's state again";
    if (status === 503) return "nodefence cannot verify your access with the API server, or a proxy cannot reach nodefence";
    if (status === 401) return "your token is no longer valid. Reload the page, and sign in with a new token";
    if (status === 403) return "your user may no longer view it";
    if (status === 502) return "nodefence cannot query the API server, or a proxy cannot reach nodefence";
    return `it cannot be refreshed (HTTP status ${status})`;
  };

  /** markStale says in the banner, the heading and the title that the page is out of date. @param {string} why */
  const markStale = (why) => {
    const banner = document.getElementById("stale"), text = `This page is out of date, because ${why}.`;
    if (banner.textContent !== text) banner.textContent = text;
    if (document.body.hasAttribute("data-stale")) return;
    document.body.dataset.stale = "";
    const heading = document.querySelector("h1").firstChild, title = document.getElementById("main").dataset.staleTitle;
    document.title = title + " – nodefence";
    updateText(heading, title);
  };

  const refresh = async () => {
    try {
      const response = await fetch(location.origin + location.pathname + location.search, { signal: AbortSignal.timeout(timeout) });
      const hasData = document.querySelector(".as-of") !== null; // A page that is only loading must not replace one with data.
      const usable = response.status === 202 ? !hasData : response.ok || response.status === 404;
      if (usable) show(new DOMParser().parseFromString(await response.text(), "text/html"));
      else markStale(whyNotRefreshed(response.status));
    } catch (error) {
      markStale(error.name === "TimeoutError" ? "nodefence does not respond" : "nodefence cannot be reached");
    }
    schedule();
  };
  const schedule = () => {
    if (document.body.hasAttribute("data-live")) setTimeout(refresh, interval);
  };
  schedule();

  // A command is selected when it gets the focus, so that the usual keys copy it.
  document.addEventListener("focusin", ({ target }) => {
    if (target.matches(".command")) getSelection().selectAllChildren(target);
  });
  document.addEventListener("click", async ({ target }) => {
    if (!target.matches(".copy")) return;
    const command = target.previousElementSibling;
    try {
      await navigator.clipboard.writeText(command.textContent);
      target.textContent = "Copied";
      setTimeout(() => { target.textContent = "Copy"; }, 2000);
    } catch { // Browsers offer no clipboard over plain HTTP.
      command.focus();
    }
  });

  // "Stop auto-refresh" also applies to the pages that the reader opens next.
  if (new URLSearchParams(location.search).has("still")) {
    for (const link of document.querySelectorAll('a[href^="/"]:not(#toggle)')) {
      link.setAttribute("href", link.getAttribute("href") + (link.search ? "&" : "?") + "still=1");
    }
    for (const form of document.forms) form.append(Object.assign(document.createElement("input"), { type: "hidden", name: "still", value: "1" }));
  }
})();
