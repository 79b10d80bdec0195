namespace Torc.Commands.Migration;

/// <summary>
/// Lets an <see cref="RdbReader"/> keep large collections in a scratch file instead of memory. Such a value is read
/// through <see cref="Restore.Reading.SavedValue.PagedContent"/>, which is valid only until the next record is read.
/// </summary>
/// <param name="OpenFile">Returns an empty seekable stream, or null if the value has to stay in memory.</param>
/// <param name="InMemoryBytesMax">A collection is spooled if its uncompressed RDB encoding continues beyond this.</param>
/// <param name="BatchBytes">How much of a spooled collection is decoded at a time.</param>
public sealed record SpoolOptions(Func<Stream?> OpenFile, int InMemoryBytesMax = 16 << 20, int BatchBytes = 2 << 20);
