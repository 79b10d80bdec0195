using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Steps;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sorting;

/// <summary>
/// The internal command, from cluster level 10, that reads the source of a SORT whose patterns name keys. It takes the
/// arguments of SORT, and replies like <see cref="InternalCommands.ReadRow"/> if a transaction may be able to run the
/// SORT. Otherwise it replies with an integer, and <see cref="LongSort"/> takes over. That cannot hold keys, so it must
/// not get a SORT for which holds would succeed.
/// </summary>
internal static class SortSourceCommand
{
    private const string Name = "torc.sortsource";

    /// <summary>The work of counting an element, in bytes, besides its own.</summary>
    private const int ElementOverheadBytes = 16;

    public static CommandSpec Spec =>
        SubsetCommands.Make(Name, -2, OnRead, "Reads the source of a SORT, unless it is too long for a transaction.");

    public static void Ask(PlanContext context) =>
        SubsetCommands.AskWithArguments(context, context.NewRequest(Name), from: 1);

    public static bool IsTooLong(ReadOnlySpan<byte> reply) => reply is [(byte)':', ..];

    private static void OnRead(in ReadContext context)
    {
        RowKind kind = context.Row.Kind;
        if (!context.IsLive)
            InternalCommands.OnRow(context);
        else if (kind is not (RowKind.List or RowKind.Set or RowKind.SortedSet))
            context.Reply.Error(CommandErrors.WrongType);
        else if (context.Row.Large is LargeRow { IsTooLargeToFlatten: true } || NamesTooManyKeys(context))
            context.Reply.Integer(1);
        else
            InternalCommands.OnRow(context);
    }

    private static bool NamesTooManyKeys(in ReadContext context)
    {
        SortOptions.TryParse(context.Arguments, mayStore: false, out SortOptions options);
        var elements = new ElementReader(context.Row, 0);
        int count = options.By is null ? options.Limit(elements.Remaining).Count : elements.Remaining;
        if (count <= Transaction.KeysMax || context.Row.Kind != RowKind.List)
            return count > Transaction.KeysMax;
        if (count < elements.Remaining)
            return false; // it is not known yet which elements LIMIT skips
        // A list may repeat its elements. A collision of hashes can only make the count too low.
        var progress = CommandProgress.Of(context.Row);
        DistinctElements state = progress.Resume<DistinctElements>();
        for (elements.Skip(state.Examined); state.Hashes.Count <= Transaction.KeysMax && elements.MoveNext();)
        {
            state.Hashes.Add(StableHash.Hash64(elements.Name));
            state.Examined++;
            progress.Advance(elements.Name.Length + ElementOverheadBytes);
        }
        return state.Hashes.Count > Transaction.KeysMax;
    }

    private sealed class DistinctElements
    {
        public HashSet<ulong> Hashes { get; } = [];

        public int Examined { get; set; }
    }
}
