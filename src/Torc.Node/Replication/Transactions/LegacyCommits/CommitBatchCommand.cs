using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

/// <summary>
/// The internal command <c>torc.keepset (key keyspace hold value stamp actor)+</c>, which
/// <see cref="CommitBatchOperation"/> runs. It atomically writes new values to several keys of one partition, and
/// releases their holds (locks at the coordinator). The stamp (timestamp) and actor (writer ID) form the new row's
/// version, which was assigned when the hold was taken. The reply is null if a hold has been lost.
/// </summary>
internal static class CommitBatchCommand
{
    public const string Name = "torc.keepset";

    private const int FirstEntryIndex = 1, ArgumentsPerEntry = 7;

    public static CommandSpec Spec => new()
    {
        Name = Name,
        Arity = -FirstEntryIndex - ArgumentsPerEntry,
        Kind = CommandKind.ReadModifyWrite,
        Flags = CommandFlags.Internal | CommandFlags.Write | CommandFlags.DenyOutOfMemory,
        Keys = KeyPositions.One,
        Summary = "Writes several keys that a transaction holds, and releases them.",
        OnWrite = static (ref context) => throw new InvariantException("a write batch was run as a single-key write"),
    };

    public static bool Is(CommandSpec spec) => ReferenceEquals(spec.Name, Name);

    public static int EntryCountOf(Request request) => (request.Arguments.Count - FirstEntryIndex) / ArgumentsPerEntry;

    public static void Add(
        CommandBuffer to, byte keyspace, ReadOnlySpan<byte> key, ulong hold, in TransactionValue value, Version version)
    {
        to.Add(key);
        NumberArgument.Add(to, keyspace);
        NumberArgument.Add(to, hold);
        value.AddTo(to);
        NumberArgument.Add(to, version.Stamp);
        NumberArgument.Add(to, version.ActorValue);
    }

    public static ReadOnlySpan<byte> KeyOf(Request request, int entry, out byte keyspace)
    {
        int at = FirstArgumentOf(entry);
        keyspace = (byte)NumberArgument.At(request.Arguments, at + 1);
        return request.Arguments[at];
    }

    public static ulong HoldIdOf(Request request, int entry) => NumberArgument.At(request.Arguments, FirstArgumentOf(entry) + 2);

    public static TransactionValue ValueOf(Request request, int entry)
    {
        int at = FirstArgumentOf(entry);
        return TransactionValue.Read(request.Arguments[at + 3], request.Arguments[at + 4]);
    }

    public static Version VersionOf(Request request, int entry)
    {
        int at = FirstArgumentOf(entry);
        return new Version(NumberArgument.At(request.Arguments, at + 5), NumberArgument.At(request.Arguments, at + 6));
    }

    private static int FirstArgumentOf(int entry) => FirstEntryIndex + entry * ArgumentsPerEntry;
}
