namespace Torc.Core.Repair;

/// <summary>
/// One row of a <see cref="RangeListing"/>: its key's hash, its greatest version, its digest, and the position of its
/// key in the listing's key buffer.
/// </summary>
public readonly record struct RangeEntry(ulong Hash, Version MaxVersion, ulong Digest, int KeyOffset, int KeyLength);
