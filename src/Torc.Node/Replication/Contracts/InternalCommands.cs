using System.Buffers.Text;
using System.Globalization;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Commands that only Torc itself issues, as steps of command plans or to delete expired keys. Because they are
/// ordinary commands, they are routed, forwarded and replicated like a client's, and need no peer messages of their
/// own. A plan runs one client command as several requests. A manifest is the record that lists a large value's chunks.
/// </summary>
public static class InternalCommands
{
    /// <summary>
    /// <c>torc.count</c> returns this replica's number of live keys in one partition of the request's database.
    /// <c>torc.count all</c> returns an array with each database's live keys and how many of them have a TTL.
    /// </summary>
    public const string Count = "torc.count";

    /// <summary>
    /// <c>torc.scan from budget [kind [pattern]]</c>: lists a partition's keys, starting at the hash <c>from</c> and
    /// examining about <c>budget</c> rows.
    /// </summary>
    public const string Scan = "torc.scan";

    /// <summary>
    /// <c>torc.flush keyspace-byte</c>: empties a database in one partition. It writes a marker (the flush watermark)
    /// to the internal system keyspace, and all rows older than that marker count as deleted.
    /// </summary>
    public const string Flush = "torc.flush";

    /// <summary><c>torc.expire key</c>: deletes the key if it is expired.</summary>
    public const string Expire = "torc.expire";

    /// <summary>
    /// <c>torc.row key [bytes]</c>: returns [kind, value, expiry time in ms, timestamp, writer ID] as strings, or null
    /// if the key is missing. RENAME and COPY use it. A chunked row that is larger than <c>bytes</c> is returned as its
    /// manifest.
    /// If a transaction has edited that row, the manifest is that of the stored row, and a sixth string has the patch.
    /// </summary>
    public const string ReadRow = "torc.row";

    /// <summary>The number of strings in a reply to <see cref="ReadRow"/> without a patch.</summary>
    public const int RowFields = 5;

    /// <summary>
    /// <c>torc.patch key expiry patch</c>, from cluster level 10: repeats a transaction's earlier edits of a value
    /// under the key that the value was moved to.
    /// </summary>
    public const string Patch = "torc.patch";

    /// <summary>
    /// Added to the kind in <see cref="ReadRow"/> and <see cref="Put"/> if the value is a chunk manifest.
    /// </summary>
    public const int ManifestKind = 0x100;

    /// <summary>
    /// <c>torc.head key [absence]</c>: like <see cref="ReadRow"/> without the value, for WATCH. With the option, the reply
    /// for a missing key is an encoded <see cref="Absence"/>, which says when the key was last deleted.
    /// </summary>
    public const string ReadMetadata = "torc.head";

    /// <summary>
    /// <c>torc.remove key timestamp writer</c>: deletes the key if its row still has that version, and returns 1 if so.
    /// </summary>
    public const string Remove = "torc.remove";

    /// <summary>
    /// <c>torc.store key kind value expiry [NX]</c>: replaces the key's value with a collection. With NX, returns null
    /// if the key exists.
    /// </summary>
    public const string Put = "torc.store";

    /// <summary>
    /// <c>torc.set</c>: SET for the destination of a command such as RENAME, which publishes its own keyspace
    /// notification.
    /// </summary>
    public const string Set = "torc.set";

    /// <summary><c>torc.setlong key manifest [options of SET]</c>: SET for a value whose chunks are stored.</summary>
    public const string SetChunked = "torc.setlong";

    /// <summary>
    /// <c>torc.tick [ms]</c>: pauses a plan until this node's next timer tick, or until the first tick after the given
    /// delay.
    /// </summary>
    public const string AwaitTick = "torc.tick";

    /// <summary>Splits the long work of a plan into steps, between which other clients are served.</summary>
    public const string Yield = "torc.yield";

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = AwaitTick,
            Arity = -1,
            Kind = CommandKind.Tick,
            Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
            Summary = "Replies at the next tick."
        },
        new()
        {
            Name = Yield, Arity = 1, Kind = CommandKind.Tick, Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
            Summary = "Replies after other work has run.",
        },
        ChunkCommand.Spec,
        PieceCommand.Spec,
        NameOrderCommand.Spec, // sorts a large collection so that it can be stored as a tree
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
            Name = ReadRow, Arity = -2, Kind = CommandKind.Read,
            Flags = CommandFlags.Internal | CommandFlags.ReadOnly | CommandFlags.NoTouch,
            Keys = KeyPositions.One, Summary = "A live row with its expiry time and version.", OnRead = OnRow,
        },
        new()
        {
            Name = ReadMetadata, Arity = -2, Kind = CommandKind.Read,
            Flags = CommandFlags.Internal | CommandFlags.ReadOnly | CommandFlags.NoTouch,
            Traits = CommandTraits.MetadataOnly,
            Keys = KeyPositions.One, Summary = "The version of a row.", OnRead = OnHead,
        },
        new()
        {
            Name = Remove, Arity = 4, Kind = CommandKind.ReadModifyWrite, Flags = CommandFlags.Internal | CommandFlags.Write,
            Traits = CommandTraits.MetadataOnly,
            Keys = KeyPositions.One, Summary = "Deletes a key that has not changed.", OnWrite = OnRemove,
        },
        new()
        {
            Name = Put, Arity = -5, Kind = CommandKind.ReadModifyWrite,
            Flags = CommandFlags.Internal | CommandFlags.Write | CommandFlags.DenyOutOfMemory,
            Event = "new", Traits = CommandTraits.MetadataOnly,
            Keys = KeyPositions.One, Summary = "Replaces a key's value with a collection.", OnWrite = OnPut,
        },
        new()
        {
            Name = Patch, Arity = 4, Kind = CommandKind.ReadModifyWrite,
            Flags = CommandFlags.Internal | CommandFlags.Write, Traits = CommandTraits.InvisibleToClients,
            Keys = KeyPositions.One, Summary = "Applies a patch to a large value.", OnWrite = OnPatch,
        },
    ];

    /// <summary>
    /// Whether a request overwrites its key unconditionally: torc.store without NX, or a plain torc.set.
    /// </summary>
    internal static bool OverwritesKey(Request request) =>
        request is { Spec.Name: Put, Arguments.Count: 5 } or { Spec.Name: Set, Kind: CommandKind.Write };

    /// <summary>The size above which a request accepts a manifest, if it is such a <see cref="ReadRow"/>.</summary>
    internal static int? WholeBytesMaxOf(Request request) => request is { Spec.Name: ReadRow, Arguments.Count: 3 }
        ? (int)ArgumentText.Integer(request.Arguments[2])
        : null;

    private static void OnPatch(ref WriteContext context)
    {
        if (context.IsLive)
            context.Patch(context.Row.Kind, ArgumentText.Integer(context.Arguments[2]), context.Arguments[3]);
        context.Reply.Ok();
    }

    private static void OnPut(ref WriteContext context)
    {
        CommandBuffer arguments = context.Arguments;
        if (arguments.Count == 6 && context.IsLive)
        {
            context.Reply.Null(context.Request.Protocol);
            return;
        }
        long expiryMs = ArgumentText.Integer(context.Arguments[4]);
        long kind = ArgumentText.Integer(arguments[2]);
        if (kind >= ManifestKind)
            context.SetManifest((RowKind)(kind - ManifestKind), expiryMs, arguments[3]);
        else
            context.SetValue((RowKind)kind, expiryMs).Write(arguments[3]);
        context.Reply.Integer(1);
    }

    private static void OnFlush(ref WriteContext context)
    {
        context.Delete();
        context.Reply.Ok();
    }

    private static void OnExpire(ref WriteContext context)
    {
        bool expired = context.Row.IsFullyExpired(context.Now.EarliestMs);
        if (expired)
            context.ReplaceExpiredWithTombstone();
        context.Reply.Integer(expired ? 1 : 0);
    }

    /// <summary>Writes a row in the reply format of <see cref="ReadRow"/>.</summary>
    public static void OnRow(in ReadContext context)
    {
        if (!context.IsLive)
        {
            context.Reply.NullArray(context.Request.Protocol);
            return;
        }
        bool isManifest = ReturnsManifest(context);
        if (context.Request.Spec.Name != ReadMetadata && !isManifest && !FullValueLimit.Fits(context.Row, context.Reply))
            return;
        context.Reply.ArrayHeader(RowFields);
        context.Reply.BulkInteger((int)context.Row.Kind + (isManifest ? ManifestKind : 0));
        if (context.Request.Spec.Name == ReadMetadata)
            WriteLastChange(context);
        else
            context.Reply.Bulk(isManifest ? context.Row.Encoded : context.Row.Value);
        WriteExpiryAndVersion(context);
    }

    /// <summary>
    /// Answers <see cref="ReadRow"/> with a manifest and a patch. Returns false for any other read, or if the reply has
    /// the entire value.
    /// </summary>
    internal static bool TryReadEditedManifest(in ReadContext context, LargeDraft draft)
    {
        if (!draft.HasEdits || !context.IsLive || !ReturnsManifest(context))
            return false;
        using ByteWriter manifest = new(), patch = new();
        draft.WriteOriginalManifest(manifest);
        draft.WritePatch(patch);
        context.Reply.ArrayHeader(RowFields + 1);
        context.Reply.BulkInteger((int)context.Row.Kind + ManifestKind);
        context.Reply.Bulk(manifest.Written);
        WriteExpiryAndVersion(context);
        context.Reply.Bulk(patch.Written);
        return true;
    }

    private static bool ReturnsManifest(in ReadContext context) =>
        context.Row.IsChunked && context.Row.ValueLength > WholeBytesMaxOf(context.Request);

    private static void WriteExpiryAndVersion(in ReadContext context)
    {
        context.Reply.BulkInteger(context.Row.ExpiryMs);
        context.Reply.Bulk(Number(context.Row.MaxVersion.Stamp));
        context.Reply.Bulk(Number(context.Row.MaxVersion.ActorValue));
    }

    /// <summary>
    /// Writes the version of the row's last real change, ignoring rewrites of the same value under a new version. WATCH
    /// gets it in place of the value. Earlier releases neither send nor read it.
    /// </summary>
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
            context.Reply.Bulk(context.Shard!.AbsenceOf(request.Keyspace, request.Partition, context.Row).Encode());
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
