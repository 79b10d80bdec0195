using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Clients.Access;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Expiry;
using Torc.Protocols.Resp;

namespace Torc.Commands.Migration;

/// <summary>The commands that <c>torc import</c> and <c>torc export</c> need besides those of a restore.</summary>
internal static class TransferCommands
{
    private const int ReplyHeadBytesMax = 1 << 10;
    private const CommandFlags ImportFlags = CommandFlags.NoScript | CommandFlags.NoMulti;

    private static readonly string[] Help =
    [
        "GET", "    Show the phase and source of an unfinished import.",
        "SET <text>", "    Record them. An empty text means that no import is unfinished.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "torc.read", Arity = 4, Kind = CommandKind.Read, OnRead = OnRead, MinClusterLevel = ClusterLevel.Redis8,
            Flags = CommandFlags.ReadOnly | CommandFlags.NoTouch | CommandFlags.NoScript | CommandFlags.NoMulti,
            Keys = KeyPositions.One, KeySpecFlags = ["RO access"], Categories = CategoryNames.KeyspaceReadSlow,
            Syntax = "key offset count", Complexity = "O(N) in the number of bytes returned",
            Summary = "Returns a key's header, version and length, and a range of its value in the form that TORC.LOAD "
                + "accepts. For a paged value it may return fewer bytes. Used by torc export.",
        },
        new()
        {
            Name = "torc.unhold", Arity = 2, Kind = CommandKind.ReadModifyWrite, OnWrite = OnRestoreExpiry, Event = "expire",
            MinClusterLevel = ClusterLevel.Redis8, Flags = CommandFlags.Write | CommandFlags.NoScript | CommandFlags.NoMulti,
            Keys = KeyPositions.One, KeySpecFlags = ["RW update"], Categories = CategoryNames.KeyspaceWriteDangerous, Syntax = "key",
            Complexity = "O(1), or O(N) for a hash with field TTLs",
            Summary = "Restores the real expiry times of a key that an import kept from expiring. For a very large "
                + "hash, it returns 1 until it has restored those of all fields. Used by torc import.",
        },
        new()
        {
            Name = "torc.checkpoint", Arity = 3, Kind = CommandKind.Write, OnWrite = OnCheckpoint, Event = "set",
            MinClusterLevel = ClusterLevel.Redis8, Flags = CommandFlags.Write | CommandFlags.NoScript,
            Traits = CommandTraits.SkippedAfterError, Keys = KeyPositions.One, KeySpecFlags = ["OW update"],
            Categories = CategoryNames.KeyspaceWriteDangerous, Syntax = "key value",
            Summary = "Like SET, but EXEC skips it if an earlier command of the transaction has failed. Used by torc "
                + "import.",
        },
        new()
        {
            Name = "torc.import", Arity = -2, Kind = CommandKind.Session, Categories = ["slow"], Group = "server",
            Syntax = "<subcommand> [argument ...]", Summary = "Groups the subcommands that torc import uses.",
            Subcommands =
            [
                MakeImportSubcommand("get", 2, "", "Returns the phase and source of an unfinished import, or an empty string.") with
                {
                    Categories = CategoryNames.KeyspaceReadSlow, Databases = DatabaseNeeds.None,
                },
                MakeImportSubcommand("set", 3, "text", "Records the phase and source of an unfinished import.") with
                {
                    Flags = ImportFlags | CommandFlags.Admin,
                },
                HelpCommand.Make("torc.import", "1.0.0", ["slow"], Help, "server"),
            ],
        },
    ];

    private static CommandSpec MakeImportSubcommand(string name, int arity, string syntax, string summary) => new()
    {
        Name = "torc.import|" + name,
        Arity = arity,
        Kind = CommandKind.Plan,
        MakePlan = static () => new ProgressNotePlan([.. ImportNote.Key]),
        Flags = ImportFlags,
        MinClusterLevel = ClusterLevel.Redis8,
        Categories = CategoryNames.Administration,
        Group = "server",
        Syntax = syntax,
        Summary = summary,
    };

    private static void OnCheckpoint(ref WriteContext context)
    {
        context.SetString(context.Arguments[2], 0);
        context.Reply.Ok();
    }

    private static void OnRead(in ReadContext context)
    {
        ByteWriter reply = context.Reply;
        if (!ArgumentText.TryInteger(context.Arguments[2], out long offset) || offset < 0
            || !ArgumentText.TryInteger(context.Arguments[3], out long count)
            || count is < 0 or > FullValueLimit.BytesMax)
        {
            reply.Error($"ERR the offset must be at least 0, and the count from 0 to {FullValueLimit.BytesMax}");
            return;
        }
        if (!context.IsLive)
        {
            reply.Null(context.Request.Protocol);
            return;
        }
        var large = context.Row.Large as LargeRow;
        // The whole value, or only the header of a large row. The flag that marks a hash or set as sorted for disk
        // storage is removed, because TORC.LOAD refuses it.
        ReadOnlySpan<byte> front =
            NameOrder.WithoutFlag(context.Row.Kind, large is null ? ValueHead.ValueOf(context.Row) : large.Header);
        if (large?.Paged is { } paged)
            count = Math.Min(count, paged.Cache.CommandBytesMax - ReplyHeadBytesMax);
        long length = front.Length + (large?.ContentLength ?? 0), start = Math.Min(offset, length);
        reply.ArrayHeader(4);
        reply.Bulk(ValueHead.Of(context.Row).Encode());
        reply.Bulk(context.Row.MaxVersion.ToString());
        reply.Integer(length);
        Span<byte> piece = reply.ReserveBulk((int)Math.Min(count, length - start));
        int inFront = (int)Math.Clamp(front.Length - start, 0, piece.Length);
        front.Slice((int)Math.Min(start, front.Length), inFront).CopyTo(piece);
        large?.CopyContent(Math.Max(start - front.Length, 0), piece[inFront..]);
    }

    private static void OnRestoreExpiry(ref WriteContext context)
    {
        bool needsSteps = context.IsLive && HashHeader.Of(context.Row).IsIndexed && context.Row.IsChunked
            && (context.IsPaged || context.Row.Length > context.ValueBytesMax - ChunkedRows.RecordOverheadBytes);
        if (needsSteps && TryRestoreSomeFields(ref context))
        {
            context.Reply.Integer(1);
            return;
        }
        context.Reply.Ok();
        if (!context.IsLive)
            return;
        long expiryMs = PostponedExpiry.Undo(context.Row.ExpiryMs);
        byte[]? fields = context.Row.HasFieldExpiries && !needsSteps
            ? PostponedExpiry.Undo(new SavedValue([], ValueHead.Of(context.Row), context.Row.Value.ToArray())).Bytes
            : null;
        if ((expiryMs != 0 && expiryMs <= context.Now.EarliestMs)
            || (fields is not null && !ElementReader.HasLiveField(fields, context.Now.EarliestMs)))
            context.Delete();
        else if (fields is not null && !context.Row.Value.SequenceEqual(fields))
            context.SetValue(RowKind.Hash, expiryMs).Write(fields);
        else if (expiryMs != context.Row.ExpiryMs)
            context.SetExpiry(expiryMs);
    }

    /// <summary>One step for a hash that is too large to rewrite. Returns false if no field is postponed.</summary>
    private static bool TryRestoreSomeFields(ref WriteContext context)
    {
        if (!context.TryOpenElements(RowKind.Hash, out ElementTable fields))
            return false;
        fields.LoadExpiring(PostponedExpiry.ShiftMs, 2 * PostponedExpiry.ShiftMs, FieldSteps.FieldsMaxOf(context.Row));
        for (int slot = 0; slot < fields.SlotCount; slot++)
            fields.SetExpiry(slot, PostponedExpiry.Undo(fields.ExpiryMs(slot)));
        context.StoreIf(fields.SlotCount > 0, RowKind.Hash, ref fields);
        return context.Changed;
    }
}
