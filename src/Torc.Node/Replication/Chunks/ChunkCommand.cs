using Torc.Core.Rows.Chunks;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Chunks;

[Flags]
internal enum ChunkFlags : byte
{
    None = 0,

    /// <summary>The node also sends the chunk to the other replicas, or asks them if it lacks the chunk.</summary>
    AllReplicas = 1,

    /// <summary>
    /// The chunk is a node of the tree of pages that stores a large collection. Used from cluster level (feature
    /// version) 9 on.
    /// </summary>
    TreeNode = 2,

    /// <summary>
    /// With <see cref="TreeNode"/>: the bytes list the roots of trees that a coming write will refer to. The replicas
    /// stage these trees, which means that they fetch the missing nodes in advance. The reply is
    /// <see cref="ChunkCommand.StillStaging"/> until they have finished, and then an empty string.
    /// </summary>
    Roots = 4,

    /// <summary>
    /// With <see cref="TreeNode"/>: the sender has repeatedly failed to fetch the key's trees, most recently at this
    /// tree node. A receiver that lacks the node checks whether its own row needs it.
    /// </summary>
    Lost = 8,
}

/// <summary>
/// The internal command <c>torc.part key head bytes</c>, which stores a chunk of a key's value, or returns it if the
/// bytes are empty. <see cref="ChunkRequest"/> runs it. The head is <c>id 20 | keyspace u8 | flags u8</c>.
/// </summary>
internal static class ChunkCommand
{
    public const string Name = "torc.part";

    /// <summary>The most chunks that one command has in flight. See also <see cref="InFlightMaxFor"/>.</summary>
    public const int InFlightMax = 16;

    /// <summary>The lower limit that applies when all round trips are short.</summary>
    public const int NearInFlightMax = 4;

    private const long NearMicrosMax = 2_000;

    private const int HeadAt = 2, BytesAt = 3;

    public static byte[] NameBytes { get; } = System.Text.Encoding.ASCII.GetBytes(Name);

    public static ReadOnlySpan<byte> StillStaging => "1"u8;

    public static CommandSpec Spec => new()
    {
        Name = Name,
        Arity = 4,
        Kind = CommandKind.Chunk,
        Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
        Keys = KeyPositions.One,
        Summary = "Stores or returns a chunk of a large value.",
    };

    /// <summary>
    /// Returns how many chunks a command may have in flight. They are hashed and copied without yielding, and other
    /// requests queue behind them on the peer links, so a command uses many only if it would otherwise wait for a
    /// distant node or a log sync. Call this once per command, because the command's own traffic lengthens the round
    /// trips.
    /// </summary>
    public static int InFlightMaxFor(Session session, bool isWriting)
    {
        bool waits = (isWriting && session.Node.WaitsForSync)
            || session.View.Peers.Any(static peer => peer.IsUp && peer.LatencyMicros > NearMicrosMax);
        return waits ? InFlightMax : NearInFlightMax;
    }

    // Sends the command as one step of a multi-step client command (a plan), and returns the step's number.
    public static int Issue(
        PlanContext context, byte keyspace, ReadOnlySpan<byte> key, ChunkId chunk, ReadOnlySpan<byte> bytes = default,
        ChunkFlags flags = ChunkFlags.None)
    {
        Request request = context.NewRequest(Name);
        Add(request.Arguments, keyspace, key, chunk, flags | ChunkFlags.AllReplicas, bytes);
        return context.Issue(request);
    }

    public static void Add(
        CommandBuffer arguments, byte keyspace, ReadOnlySpan<byte> key, ChunkId chunk, ChunkFlags flags,
        ReadOnlySpan<byte> bytes)
    {
        arguments.Add(key);
        arguments.Add([.. chunk.ToArray(), keyspace, (byte)flags]);
        arguments.Add(bytes);
    }

    public static bool IsWellFormed(Request request) =>
        request.Arguments.Count == BytesAt + 1 && request.Arguments[HeadAt].Length == ChunkId.Bytes + 2;

    public static ChunkId ChunkIdOf(Request request) => ChunkId.Read(request.Arguments[HeadAt]);

    public static byte KeyspaceOf(Request request) => request.Arguments[HeadAt][^2];

    public static bool Has(Request request, ChunkFlags flag) => ((ChunkFlags)request.Arguments[HeadAt][^1] & flag) != 0;

    public static ReadOnlySpan<byte> BytesOf(Request request) => request.Arguments[BytesAt];
}
