// Which nodes hold a key, computed in the browser from /v1/ring.

/**
 * @param {import("./bytes.mjs").Bytes} key
 * @returns {{slot: number, partition: number, replicas: number[]}}
 */
export function locate(ring, key) {
  const slot = slotOf(key);
  return { slot, ...ring.partitions.find(({ lastSlot }) => slot <= lastSlot) };
}

/** As in Redis Cluster: CRC-16/XMODEM of the key, or of the hash tag between its first braces. */
function slotOf(key) {
  let crc = 0;
  for (const byte of /^[^{]*\{([^}]+)\}/.exec(key)?.[1] ?? key) {
    crc ^= byte.charCodeAt(0) << 8;
    for (let bit = 0; bit < 8; bit++)
      crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return crc % 16_384;
}
