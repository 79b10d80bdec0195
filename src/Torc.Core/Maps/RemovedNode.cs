
namespace Torc.Core.Maps;

/// <summary>
/// A former member, with the random ID of its data directory (its birth). It stays in the cluster map permanently, so
/// that it remains fenced and its ID is never reused.
/// </summary>
public readonly record struct RemovedNode(ushort Id, ulong Birth);
