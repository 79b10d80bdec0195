using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

/// <summary>
/// The internal command <c>torc.keep key lock value version new-version</c>, which commits a transaction that has
/// locked one key: it writes the new <see cref="TransactionValue"/> and releases the lock. The reply is null if the key no
/// longer has the version that the transaction read (0 for a missing key).
/// The exception is a plain write, such as SET, with a version above new-version. It would have overwritten the
/// transaction's value anyway, so the command succeeds without writing.
/// </summary>
internal static class CommitKeyCommand
{
    public const string Name = "torc.keep";

    private const int ValueAt = 3, StampAt = ValueAt + TransactionValue.StringCount; // argument positions

    public static CommandSpec Spec => new()
    {
        Name = Name,
        Arity = 9,
        Kind = CommandKind.ReadModifyWrite,
        Flags = CommandFlags.Internal | CommandFlags.Write | CommandFlags.DenyOutOfMemory,
        Traits = CommandTraits.MetadataOnly,
        Keys = KeyPositions.One,
        Summary = "Writes a key that a transaction holds, and releases it.",
        OnWrite = OnCommit,
    };

    public static bool Is(CommandSpec spec) => ReferenceEquals(spec.Name, Name);

    /// <summary>Adds the arguments that follow the lock ID.</summary>
    public static void Add(CommandBuffer to, in TransactionValue value, Version read, Version written)
    {
        value.AddTo(to);
        NumberArgument.Add(to, read.Stamp);
        NumberArgument.Add(to, read.ActorValue);
        NumberArgument.Add(to, written.Stamp);
        NumberArgument.Add(to, written.ActorValue);
    }

    private static void OnCommit(ref WriteContext context)
    {
        CommandBuffer arguments = context.Arguments;
        var expected = new Version(NumberArgument.At(arguments, StampAt), NumberArgument.At(arguments, StampAt + 1));
        var value = TransactionValue.Read(arguments[ValueAt], arguments[ValueAt + 1]);
        if (expected.IsNone
            ? context.IsLive
            : context.Row.MaxVersion != expected || (value.IsPatch && !value.IsPatchFor(context.Row)))
        {
            var newVersion = new Version(NumberArgument.At(arguments, StampAt + 2), NumberArgument.At(arguments, StampAt + 3));
            // Only read-modify-writes store request IDs in a row, so a row without them comes from a plain write.
            bool isReplaced = !context.Row.HasRequestIds && context.Row.BaseVersion > newVersion;
            if (isReplaced)
                context.Reply.Ok();
            else
                context.Reply.Null(context.Request.Protocol);
            return;
        }
        value.WriteTo(ref context);
        context.Reply.Ok();
    }
}
