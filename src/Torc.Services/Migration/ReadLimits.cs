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
}
