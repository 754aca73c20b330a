// What the page remembers. If the browser refuses to store it, it lasts until the next reload.

/** @param {"sessionStorage" | "localStorage"} area */
function store(area) {
  const unsaved = new Map();
  return {
    get(key) {
      try {
        return unsaved.has(key) ? unsaved.get(key) : JSON.parse(window[area].getItem(key));
      } catch {
        return null;
      }
    },
    set(key, value) {
      try {
        window[area].setItem(key, JSON.stringify(value));
      } catch {
        unsaved.set(key, value);
      }
    },
  };
}

/** Lasts as long as the browser's tab. */
export const session = store("sessionStorage");

/** Lasts for good, so it is no place for the token. */
export const preferences = store("localStorage");
