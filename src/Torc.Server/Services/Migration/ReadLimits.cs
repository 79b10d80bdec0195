namespace Torc.Server.Services.Migration;

/// <summary>How a <see cref="ClusterReader"/> reads long values.</summary>
/// <param name="JoinedBytesMax">The longest collection that it holds in memory.</param>
/// <param name="AtOnceBytesMax">A value up to this length is requested with one command, so atomically.</param>
/// <param name="PieceBytes">The length of the pieces of a longer value.</param>
internal sealed record ReadLimits(int JoinedBytesMax, int AtOnceBytesMax = 64 << 20, int PieceBytes = 4 << 20)
{
    internal static ReadLimits OfCommandLine { get; } = new(JoinedBytesMax: 1 << 30);

    /// <summary>For SYNC and MIGRATE, whose memory is the node's.</summary>
    internal static ReadLimits OfNode { get; } = new(JoinedBytesMax: 128 << 20);
}
