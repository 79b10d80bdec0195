using System.Buffers.Text;
using System.Globalization;
using Torc.Core.Cells;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Transactions;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Commands that only Torc itself issues, as steps of command plans or to delete expired keys. Because they are
/// ordinary commands, they are routed, forwarded and replicated like a client's, and need no peer messages of their
/// own.
/// </summary>
public static class InternalCommands
{
    /// <summary>
    /// <c>torc.count</c>: live keys of one partition of the request's keyspace, as this replica counts them.
    /// <c>torc.count all</c>: an array, for each keyspace its live keys and how many of them have a deadline.
    /// </summary>
    public const string Count = "torc.count";

    /// <summary><c>torc.scan from budget [kind [pattern]]</c>: see ScanOperation.</summary>
    public const string Scan = "torc.scan";

    /// <summary><c>torc.flush keyspace-byte</c> in the system keyspace: raises a floor.</summary>
    public const string Flush = "torc.flush";

    /// <summary><c>torc.expire key</c>: deletes the key if it is expired.</summary>
    public const string Expire = "torc.expire";

    /// <summary>
    /// <c>torc.row key [bytes]</c>: the live row's [kind, value, deadline in ms, stamp, actor] as strings, or null:
    /// what RENAME and COPY move. A row in parts of more than so many bytes is answered as its stub.
    /// </summary>
    public const string Row = "torc.row";

    /// <summary>Added to a kind in <see cref="Row"/> and <see cref="Put"/>: the value is a stub.</summary>
    public const int ManifestKind = 0x100;

    /// <summary>
    /// <c>torc.head key [absence]</c>: the same with an empty value, for WATCH. With the option, the reply for a
    /// missing key is its <see cref="Absence"/> as a string.
    /// </summary>
    public const string Head = "torc.head";

    /// <summary>
    /// <c>torc.remove key stamp actor</c>: deletes the key if it still holds the row of that version; 1 when it did.
    /// </summary>
    public const string Remove = "torc.remove";

    /// <summary>
    /// <c>torc.store key kind value deadline [NX]</c>: the key holds this collection from now on. Null when it is to be
    /// new and is not.
    /// </summary>
    public const string Put = "torc.store";

    /// <summary><c>torc.set</c>: SET for a value that moves here, of which its command tells subscribers.</summary>
    public const string Set = "torc.set";

    /// <summary><c>torc.setlong key manifest [options of SET]</c>: SET for a value whose chunks are stored.</summary>
    public const string SetLong = "torc.setlong";

    /// <summary>
    /// <c>torc.tick [ms]</c>: a plan looks again with the next tick of this node, or with the first after so long.
    /// </summary>
    public const string Tick = "torc.tick";

    /// <summary>Splits the long work of a plan into steps, between which other clients are served.</summary>
    public const string Yield = "torc.yield";

    public static IEnumerable<CommandSpec> Specs =>
    [
        new() { Name = Tick, Arity = -1, Kind = CommandKind.Tick, Flags = CommandFlags.Internal | CommandFlags.ReadOnly, Summary = "Is answered with the next tick." },
        new()
        {
            Name = Yield, Arity = 1, Kind = CommandKind.Tick, Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
            Summary = "Is answered in the shard's next turn.",
        },
        ChunkCommand.Spec,
        OrderCommand.Spec,
        SingleKeyCommit.Spec,
        new()
        {
            Name = Count, Arity = -1, Kind = CommandKind.PartitionCount, Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
            Summary = "Live keys of one partition.",
        },
        new()
        {
            Name = Scan, Arity = -3, Kind = CommandKind.PartitionScan, Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
            Summary = "A hash-ordered range of one partition's live keys.",
        },
        new()
        {
            Name = Flush, Arity = 2, Kind = CommandKind.PartitionFlush, Flags = CommandFlags.Internal | CommandFlags.Write,
            Summary = "Deletes everything in one partition of a keyspace.", OnWrite = OnFlush,
        },
        new()
        {
            Name = Expire, Arity = 2, Kind = CommandKind.ReadModifyWrite, Flags = CommandFlags.Internal | CommandFlags.Write,
            Event = "expired", Traits = CommandTraits.DeletesKeys,
            Keys = KeyPositions.One, Summary = "Deletes a key that has expired.", OnWrite = OnExpire,
        },
        new()
        {
            Name = Row, Arity = -2, Kind = CommandKind.Read, Flags = CommandFlags.Internal | CommandFlags.ReadOnly | CommandFlags.Passive,
            Keys = KeyPositions.One, Summary = "A live row with its deadline and version.", OnRead = OnRow,
        },
        new()
        {
            Name = Head, Arity = -2, Kind = CommandKind.Read, Flags = CommandFlags.Internal | CommandFlags.ReadOnly | CommandFlags.Passive,
            Traits = CommandTraits.MetadataOnly,
            Keys = KeyPositions.One, Summary = "The version of a row.", OnRead = OnHead,
        },
        new()
        {
            Name = Remove, Arity = 4, Kind = CommandKind.ReadModifyWrite, Flags = CommandFlags.Internal | CommandFlags.Write,
            Keys = KeyPositions.One, Summary = "Deletes a key that has not changed.", OnWrite = OnRemove,
        },
        new()
        {
            Name = Put, Arity = -5, Kind = CommandKind.ReadModifyWrite, Flags = CommandFlags.Internal | CommandFlags.Write | CommandFlags.DenyOutOfMemory,
            Event = "new",
            Keys = KeyPositions.One, Summary = "Gives a key another collection.", OnWrite = OnPut,
        },
    ];

    /// <summary>A request that gives its key another value, whatever it holds.</summary>
    internal static bool Replaces(Request request) => request is { Spec.Name: Put, Arguments.Count: 5 } or { Spec.Name: Set, Kind: CommandKind.Write };

    private static void OnPut(ref WriteContext context)
    {
        CommandBuffer arguments = context.Arguments;
        if (arguments.Count == 6 && context.IsLive)
        {
            context.Reply.Null(context.Request.Protocol);
            return;
        }
        long deadlineMs = ArgumentText.Integer(context.Arguments[4]);
        long kind = ArgumentText.Integer(arguments[2]);
        if (kind >= ManifestKind)
            context.SetManifest((RowKind)(kind - ManifestKind), deadlineMs, arguments[3]);
        else
            context.SetValue((RowKind)kind, deadlineMs).Write(arguments[3]);
        context.Reply.Integer(1);
    }

    private static void OnFlush(ref WriteContext context)
    {
        context.Delete();
        context.Reply.Ok();
    }

    private static void OnExpire(ref WriteContext context)
    {
        bool expired = context.Row.HasEnded(context.Now.WallMs);
        if (expired)
            context.CollapseExpired();
        context.Reply.Integer(expired ? 1 : 0);
    }

    /// <summary>Answers a row as <see cref="Row"/> tells it.</summary>
    public static void OnRow(in ReadContext context)
    {
        if (!context.IsLive)
        {
            context.Reply.NullArray(context.Request.Protocol);
            return;
        }
        bool isStub = context.Row.IsChunked && context.Request is { Spec.Name: Row, Arguments: { Count: 3 } arguments } && context.Row.Length > ArgumentText.Integer(arguments[2]);
        if (context.Request.Spec.Name != Head && !isStub && !FullValueLimit.Fits(context.Row, context.Reply))
            return;
        context.Reply.ArrayHeader(5);
        context.Reply.BulkInteger((int)context.Row.Kind + (isStub ? ManifestKind : 0));
        if (context.Request.Spec.Name == Head)
            WriteLastChange(context);
        else
            context.Reply.Bulk(isStub ? context.Row.Encoded : context.Row.Value);
        context.Reply.BulkInteger(context.Row.DeadlineMs);
        context.Reply.Bulk(Number(context.Row.MaxVersion.Stamp));
        context.Reply.Bulk(Number(context.Row.MaxVersion.ActorValue));
    }

    /// <summary>WATCH gets this version in place of the value. Earlier releases neither send nor read it.</summary>
    private static void WriteLastChange(in ReadContext context)
    {
        Span<byte> version = stackalloc byte[VersionCodec.Bytes];
        VersionCodec.Write(version, RewriteMarks.LastChangeOf(context.Row));
        context.Reply.Bulk(context.Arguments.Count > 2 ? version : default);
    }

    private static void OnHead(in ReadContext context)
    {
        Request request = context.Request;
        if (context.IsLive || request.Arguments.Count == 2)
            OnRow(context);
        else
            context.Reply.Bulk(Absence.Of(context.Shard!, request.Keyspace, request.Partition, context.Row).Encode());
    }

    private static void OnRemove(ref WriteContext context)
    {
        bool unchanged = context.Row.MaxVersion == VersionAt(context.Arguments, 2);
        if (unchanged && context.IsLive)
            context.Delete();
        context.Reply.Integer(unchanged ? 1 : 0);
    }

    private static Version VersionAt(CommandBuffer arguments, int at)
    {
        bool valid = Utf8Parser.TryParse(arguments[at], out ulong stamp, out _);
        valid &= Utf8Parser.TryParse(arguments[at + 1], out ulong actor, out _);
        Check.That(valid);
        return new Version(stamp, actor);
    }

    private static string Number(ulong value) => value.ToString(CultureInfo.InvariantCulture);
}
