using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;

namespace Torc.Services.Migration;

/// <summary>How a <see cref="ClusterReader"/> reads long values.</summary>
/// <param name="AssembledBytesMax">The largest collection that the reader assembles in memory.</param>
/// <param name="SingleReadBytesMax">A value up to this length is read atomically, with a single command.</param>
/// <param name="PieceBytes">The length of the pieces of a longer value.</param>
internal sealed record ReadLimits(int AssembledBytesMax, int SingleReadBytesMax = 64 << 20, int PieceBytes = 4 << 20)
{
    internal static ReadLimits ForCommandLine { get; } = new(AssembledBytesMax: 1 << 30);

    /// <summary>The lower limits for SYNC and MIGRATE, which use the node's memory.</summary>
    internal static ReadLimits ForNode { get; } = new(AssembledBytesMax: 128 << 20);

    /// <summary>Throws if the value that begins with <paramref name="start"/> is too long to assemble.</summary>
    internal void CheckAssembled(int database, SavedValue start, long length)
    {
        if (length > AssembledBytesMax && ValueTrees.Supports(start.Head.Kind, start.Bytes))
        {
            throw new MigrationException($"{KeyText.Of(start.Key, database)} has {length} bytes, but this "
                + $"operation needs the whole {RdbValues.TypeName(start.Head.Kind)} in memory, and its limit is "
                + $"{AssembledBytesMax} bytes. Copy the key in ranges or with a scan command, or restore a "
                + "backup into another cluster");
        }
    }
}
