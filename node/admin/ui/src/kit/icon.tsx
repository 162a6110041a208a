const paths = {
  ok: "M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13Zm-3 6.7 2.1 2.1L11 6.2",
  warning: "M8 2 1.5 13.5h13L8 2Zm0 4.5v3.2m0 1.6v.2",
  bad: "M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13ZM5.7 5.7l4.6 4.6m0-4.6-4.6 4.6",
  idle: "M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13ZM5 8h6",
  info: "M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13ZM8 7.3v3.6M8 5v.2",
  search: "M7 2a5 5 0 1 0 0 10A5 5 0 0 0 7 2Zm3.7 8.7L14 14",
  clock: "M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13ZM8 4.5V8l2.3 1.7",
  copy: "M5.5 5.5h8v8h-8zM3 10.5h-.5v-8h8V3",
  check: "m3 8.5 3.2 3.2L13 4.8",
  close: "m4 4 8 8m0-8-8 8",
  menu: "M2 4h12M2 8h12M2 12h12",
  down: "m4 6 4 4 4-4",
  up: "m4 10 4-4 4 4",
  left: "m10 4-4 4 4 4",
  right: "m6 4 4 4-4 4",
  download: "M8 2v8m-3.2-3L8 10.2 11.2 7M2.5 13.5h11",
  plus: "M8 3v10M3 8h10",
  filter: "M2 4h12M4.5 8h7M6.5 12h3",
  chart: "M2 2v12h12M5 10l2.5-3.5 2.5 2L13.5 4",
  building: "M3 14V2.5h7V14M10 6.5h3V14M1.5 14h13M5.5 5.5h2M5.5 8h2M5.5 10.5h2",
  layers: "M8 2 2 5l6 3 6-3-6-3ZM2 8l6 3 6-3M2 11l6 3 6-3",
  key: "M5 8a3 3 0 1 0 0 6 3 3 0 0 0 0-6Zm2.2.8L13.5 2.5M11.3 4.7l2 2",
  globe: "M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13ZM1.5 8h13M8 1.5c-3.3 3.5-3.3 9.5 0 13 3.3-3.5 3.3-9.5 0-13Z",
  fork: "M1.5 8H6l3-4h5M6 8l3 4h5M12 2l2 2-2 2M12 10l2 2-2 2",
  list: "M5.5 4H14M5.5 8H14M5.5 12H14M2.2 4h.2M2.2 8h.2M2.2 12h.2",
  bell: "M4 11V6.5a4 4 0 0 1 8 0V11l1.5 1.2h-11L4 11Zm2.7 3.3h2.6",
  server: "M2 2.5h12V7H2zM2 9h12v4.5H2zM4.5 4.8h.2M4.5 11.2h.2",
  user: "M8 8a2.8 2.8 0 1 0 0-5.6A2.8 2.8 0 0 0 8 8Zm-5.5 6c.5-2.6 2.6-4 5.5-4s5 1.4 5.5 4",
  bolt: "M9 1.5 3 9h4.5L7 14.5 13 7H8.5L9 1.5Z",
  braces: "M5.5 2.5C3 2.5 5 8 2 8c3 0 1 5.5 3.5 5.5m5-11C13 2.5 11 8 14 8c-3 0-1 5.5-3.5 5.5",
  shield: "M8 1.5 2.8 3.4v4.2c0 3.2 2.2 5.7 5.2 6.9 3-1.2 5.2-3.7 5.2-6.9V3.4L8 1.5Z",
};

export type IconName = keyof typeof paths;

/** An icon beside a word. Screen readers skip it. */
export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true" focusable="false">
      <path d={paths[name]} />
    </svg>
  );
}
