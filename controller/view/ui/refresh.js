// Refreshes the page in place, so that the reader keeps the focus, the selection and the line being read. Without scripts,
// the page reloads itself instead.
"use strict";
(() => {
  const interval = 5000, timeout = 15000;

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

  // visibleLines returns the lines on the screen with their positions, starting in the middle. It returns none at the top of
  // the page, where a new problem must come into view.
  const visibleLines = () => {
    if (scrollY === 0) return [];
    const distance = (line) => Math.abs(line.top - innerHeight / 2);
    return [...document.querySelectorAll("main :is(h2, h3, p, li, tr, dd, figure)")]
      .map((node) => ({ node, top: node.getBoundingClientRect().top }))
      .filter((line) => line.top >= 0 && line.top < innerHeight)
      .sort((a, b) => distance(a) - distance(b));
  };

  // show displays a new version of the page. A link or command that has moved gets its focus or selection back.
  const show = (page) => {
    const lines = visibleLines(), focused = document.activeElement, selection = getSelection();
    const command = selection.isCollapsed ? null : [...document.querySelectorAll(".command")].find((c) => selection.containsNode(c, true));
    const find = (old) => [...document.getElementsByTagName(old.localName)].find((node) => same(node, old));
    document.title = page.title;
    update(document.body, page.body);
    if (focused && !focused.isConnected) find(focused)?.focus({ preventScroll: true });
    if (command && !command.isConnected && find(command)) selection.selectAllChildren(find(command));
    const line = lines.find((l) => l.node.isConnected);
    if (line) scrollBy(0, line.node.getBoundingClientRect().top - line.top);
  };

  const refresh = async () => {
    try {
      const response = await fetch(location.origin + location.pathname + location.search, { signal: AbortSignal.timeout(timeout) });
      if (!response.ok && response.status !== 404) throw new Error("HTTP status " + response.status);
      show(new DOMParser().parseFromString(await response.text(), "text/html"));
    } catch (error) {
      document.getElementById("stale").textContent = `This page is out of date, because it cannot be refreshed (${error.message}).`;
    }
    schedule();
  };
  const schedule = () => {
    if (document.body.hasAttribute("data-live")) setTimeout(refresh, interval);
  };
  schedule();

  // "Stop auto-refresh" also applies to the pages that the reader opens next.
  if (new URLSearchParams(location.search).has("still")) {
    for (const link of document.querySelectorAll('a[href^="/"]:not(#toggle)')) {
      link.setAttribute("href", link.getAttribute("href") + (link.search ? "&" : "?") + "still=1");
    }
    for (const form of document.forms) form.append(Object.assign(document.createElement("input"), { type: "hidden", name: "still", value: "1" }));
  }
})();
