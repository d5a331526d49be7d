/** What the graphics card does with a frame: the formulas of `scenivid.ink`, `.stages.finish` and `.stages.deflicker`. */
import { GHOST } from "./compositor.ts";
import type { Engine } from "./styles.ts";

const HEAD = `#version 300 es
precision highp float;
precision highp sampler2D;
precision highp sampler2DArray;
precision highp sampler3D;
uniform vec2 size;
#define AT (gl_FragCoord.xy / size)
float luma(vec3 colour) { return dot(colour, vec3(0.2126, 0.7152, 0.0722)); }
ivec2 within(ivec2 place, sampler2D image) { return clamp(place, ivec2(0), textureSize(image, 0) - 1); }
`;

/** A picture at another size: linearly, or as means of \`taps\` × \`taps\` such samples. */
export const RESIZE = `${HEAD}
uniform sampler2D image;
uniform float taps;
out vec4 result;
void main() {
  result = vec4(0);
  for (float y = 0.5; y < taps; y++)
    for (float x = 0.5; x < taps; x++)
      result += texture(image, (gl_FragCoord.xy - 0.5 + vec2(x, y) / taps) / size);
  result /= taps * taps;
}`;

/** The network's planes as one picture; without a line field the fourth is 0. */
const GATHERED = `${HEAD}
uniform sampler2DArray planes;
uniform float count;
out vec4 result;
float at(int plane) { return texelFetch(planes, ivec3(gl_FragCoord.xy, plane), 0).r; }
vec4 gathered() { return clamp(vec4(at(0), at(1), at(2), count > 3.0 ? at(3) : 0.0), 0.0, 1.0); }`;
export const GATHER = `${GATHERED}
void main() { result = gathered(); }`;

/** The same of a flat picture, in the colours of a look. */
export const COLOUR = `${GATHERED}
uniform sampler2D guide;
uniform sampler3D look;
uniform float kept;
void main() {
  result = gathered();
  vec3 own = mix(result.rgb, texelFetch(guide, within(ivec2(gl_FragCoord.xy), guide), 0).rgb, kept);
  float nodes = float(textureSize(look, 0).x);
  result.rgb = texture(look, (own * (nodes - 1.0) + 0.5) / nodes).rgb;
}`;

/** Where each place was in the frame before, and how much of it is kept. */
const MOVED = `
uniform sampler2D carried;
vec4 moved(vec2 at) { // flow in pixels
  vec2 small = vec2(textureSize(carried, 0)), place = at * small - 0.5, f = place - floor(place);
  ivec2 whole = ivec2(floor(place));
  vec4 found = mix(
    mix(texelFetch(carried, within(whole, carried), 0), texelFetch(carried, within(whole + ivec2(1, 0), carried), 0), f.x),
    mix(texelFetch(carried, within(whole + ivec2(0, 1), carried), 0), texelFetch(carried, within(whole + 1, carried), 0), f.x), f.y);
  return vec4(found.xy * size / small, found.zw);
}
float likeness(vec3 apart) { return 1.0 - min(dot(apart, apart) / ${3 * GHOST * GHOST}, 1.0); }
vec4 fetch(sampler2D past, ivec2 here, vec2 flow) { // Catmull-Rom
  if (flow == vec2(0)) return texelFetch(past, here, 0);
  vec2 place = vec2(here) + flow, whole = floor(place), f = place - whole;
  vec2 w[4] = vec2[](f * (-0.5 + f * (1.0 - 0.5 * f)), 1.0 + f * f * (-2.5 + 1.5 * f),
                     f * (0.5 + f * (2.0 - 1.5 * f)), f * f * (-0.5 + 0.5 * f));
  vec4 sum = vec4(0);
  for (int y = 0; y < 4; y++)
    for (int x = 0; x < 4; x++)
      sum += w[x].x * w[y].y * texelFetch(past, within(ivec2(whole) + ivec2(x, y) - 1, past), 0);
  return sum;
}`;

/** See `Compositor.interpolate`. */
export const INTERPOLATE = `${HEAD}${MOVED}
uniform sampler2D guide, keyStyled, keyGuide;
out vec4 result;
void main() {
  ivec2 here = ivec2(gl_FragCoord.xy);
  vec4 found = moved(AT);
  result = fetch(keyStyled, here, found.xy);
  vec3 change = (texelFetch(guide, here, 0) - fetch(keyGuide, here, found.xy)).rgb;
  float trust = found.z * likeness(change);
  result.rgb += trust * found.w + (1.0 - trust) * change;
  result.a *= min(1.0, 2.0 * trust);
}`;

/** The painting, blended with its own past where that still holds. */
export const STEADY = `${HEAD}${MOVED}
uniform sampler2D styled, past;
out vec4 result;
void main() {
  result = texelFetch(styled, ivec2(gl_FragCoord.xy), 0);
  vec4 found = moved(AT);
  if (found.z <= 0.0) return;
  vec4 before = fetch(past, ivec2(gl_FragCoord.xy), found.xy);
  result = mix(result, before, found.z * likeness(before.rgb - result.rgb));
}`;

/** A finished colour, drawn towards that which the film showed there before. */
const SETTLE = `${MOVED}
uniform sampler2D shown;
uniform float settled;
vec3 settle(vec3 colour, ivec2 place) {
  if (settled <= 0.0) return colour;
  vec4 found = moved((vec2(place) + 0.5) / size);
  if (found.z <= 0.0) return colour;
  vec3 before = fetch(shown, place, found.xy).rgb;
  return mix(colour, before, settled * found.z * likeness(before - colour));
}`;

export interface Shaders {
  fit: string;
  base: string;
  enlarge: string;
  range: string;
  crisp: string;
  compose: string;
}

export function shaders({ ink, finish }: Engine): Shaders {
  const number = (value: number) => (Number.isInteger(value) ? `${value}.0` : String(value));
  const inked = `
vec3 inked(vec3 flat_, float line) {
  float amount = clamp(line, 0.0, 1.0);
  return flat_ * (1.0 - amount * (1.0 - vec3(${ink.tint.map(number)}) - ${number(ink.local)} * flat_));
}`;
  const [low, high] = finish.follows;
  return {
    /** The painting's contrast over the source's, where it follows; for each 2×2 pixels. */
    fit: `${HEAD}
uniform sampler2D painted, guide;
out vec4 result;
void main() {
  vec3 level = vec3(0), square = vec3(0), product = vec3(0);
  float mean = 0.0, power = 0.0;
  ivec2 centre = ivec2(gl_FragCoord.xy), last = ivec2(size) - 1;
  for (int y = -1; y <= 1; y++)
    for (int x = -1; x <= 1; x++)
      for (int part = 0; part < 4; part++) {
        ivec2 place = within(2 * clamp(centre + ivec2(x, y), ivec2(0), last) + ivec2(part & 1, part >> 1), painted);
        vec3 p = texelFetch(painted, place, 0).rgb;
        float g = luma(texelFetch(guide, place, 0).rgb);
        level += p; square += p * p; product += p * g; mean += g; power += g * g;
      }
  level /= 36.0; square /= 36.0; product /= 36.0; mean /= 36.0; power /= 36.0;
  vec3 together = product - level * mean;
  vec3 slope = together / (max(power - mean * mean, 0.0) + ${number(finish.noise)});
  vec3 alike = slope * together / (max(square - level * level, 0.0) + ${number(finish.noise)});
  vec3 trust = smoothstep(${number(low)}, ${number(high)}, alike);
  result = vec4(${number(finish.boost)} * trust * clamp(slope, -${number(finish.most)}, ${number(finish.most)}), 0);
}`,
    /** What the painting has beside that, its edges steepened. */
    base: `${HEAD}
uniform sampler2D painted, guide, gain;
out vec4 result;
void main() {
  ivec2 centre = ivec2(gl_FragCoord.xy);
  vec3 here = texelFetch(painted, centre, 0).rgb, mean = vec3(0), least = here, most = here;
  for (int y = -1; y <= 1; y++)
    for (int x = -1; x <= 1; x++) {
      vec3 p = texelFetch(painted, within(centre + ivec2(x, y), painted), 0).rgb;
      mean += p / 9.0; least = min(least, p); most = max(most, p);
    }
  vec3 steep = clamp(here + ${number(finish.steepen)} * (here - mean), least, most);
  result = vec4(steep - texture(gain, AT).rgb * luma(texelFetch(guide, centre, 0).rgb), 0);
}`,
    /** Both at the size of the source, with lines. */
    enlarge: `${HEAD}${inked}
uniform sampler2D source, painted, gain, base;
uniform float ink;
out vec4 result;
void main() {
  vec3 large = texture(gain, AT).rgb * luma(texture(source, AT).rgb) + texture(base, AT).rgb;
  result = vec4(inked(large, ink * texture(painted, AT).a), 1);
}`,
    /** The least and the largest value beside each pixel. */
    range: `${HEAD}
uniform sampler2D image;
uniform float reach;
layout(location = 0) out vec4 least;
layout(location = 1) out vec4 most;
void main() {
  ivec2 centre = ivec2(gl_FragCoord.xy);
  least = most = texelFetch(image, centre, 0);
  for (int x = -int(reach); x <= int(reach); x++) {
    vec4 there = texelFetch(image, within(centre + ivec2(x, 0), image), 0);
    least = min(least, there); most = max(most, there);
  }
}`,
    /** Edges made narrow within that range, and the source's share; onto the canvas, whose first row is the last. */
    crisp: `${HEAD}${SETTLE}
uniform sampler2D source, image, lower, upper;
uniform float reach, strength;
out vec4 result;
void main() {
  ivec2 centre = ivec2(gl_FragCoord.x, size.y - gl_FragCoord.y);
  vec4 here = texelFetch(image, centre, 0), least = here, most = here;
  for (int y = -int(reach); y <= int(reach); y++) {
    ivec2 place = within(centre + ivec2(0, y), image);
    least = min(least, texelFetch(lower, place, 0)); most = max(most, texelFetch(upper, place, 0));
  }
  vec4 narrow = clamp(here + ${number(finish.crisp)} * (here - 0.5 * (least + most)), least, most);
  result = vec4(settle(mix(texelFetch(source, centre, 0).rgb, narrow.rgb, strength), centre), 1);
}`,
    /** A painting that has the size of the source already: lines and share. */
    compose: `${HEAD}${SETTLE}${inked}
uniform sampler2D source, painted;
uniform float ink, strength;
out vec4 result;
void main() {
  ivec2 place = ivec2(gl_FragCoord.x, size.y - gl_FragCoord.y);
  vec4 here = texelFetch(painted, place, 0);
  result = vec4(settle(mix(texelFetch(source, place, 0).rgb, inked(here.rgb, ink * here.a), strength), place), 1);
}`,
  };
}
