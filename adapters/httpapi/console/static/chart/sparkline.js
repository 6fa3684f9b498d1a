import { palette } from "./palette.js";

// sparkline draws values small, without axes.
export function sparkline(canvas, values) {
  const known = values.filter((v) => v !== null);
  const least = Math.min(...known);
  const size = Math.max(...known) - least;
  const ratio = window.devicePixelRatio || 1;
  const { clientWidth: width, clientHeight: height } = canvas;
  canvas.width = width * ratio;
  canvas.height = height * ratio;
  const pen = canvas.getContext("2d");
  pen.scale(ratio, ratio);
  pen.strokeStyle = palette().lines[0];
  pen.lineWidth = 1.5;
  pen.beginPath();
  let pending = false;
  values.forEach((value, i) => {
    if (value === null) { pending = false; return; }
    const x = (i / Math.max(1, values.length - 1)) * (width - 2) + 1;
    const y = size === 0 ? height / 2 : height - 2 - ((value - least) / size) * (height - 4);
    if (pending) pen.lineTo(x, y);
    else pen.moveTo(x, y);
    pending = true;
  });
  pen.stroke();
  if (known.length === 1) { // a line needs two
    pen.fillStyle = pen.strokeStyle;
    pen.fillRect((values.indexOf(known[0]) / Math.max(1, values.length - 1)) * (width - 4), height / 2 - 2, 4, 4);
  }
}
