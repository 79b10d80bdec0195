using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.SqlScans;

namespace Torc.Sql.Tables;

/// <summary>The value of a key, as read by a table that expects one type (hash, JSON or string).</summary>
/// <param name="Bytes">
/// The encoded <see cref="Document"/>, or null if there is none. A hash's fields are sorted.
/// </param>
/// <param name="IsWrongType">Whether the key holds a value of a different type.</param>
internal readonly record struct StoredDocument(byte[]? Bytes, bool IsWrongType = false)
{
    public static Document View(DocumentKind kind, byte[] bytes) => kind == DocumentKind.Hash ? Document.OfPairs(bytes) : Document.OfJson(bytes);

    public bool HasContent(byte[]? other) => !IsWrongType && (Bytes is null ? other is null : other is not null && Bytes.AsSpan().SequenceEqual(other));
}

/// <summary>
/// Sends the SQL engine's commands to the store, and translates their errors to PostgreSQL's codes. The commands are
/// subject to the user's ACL rules, like those of any other client.
/// </summary>
internal sealed class Store(ISqlHost host)
{
    private const int RetainedBufferBytesMax = 64 << 10;

    private readonly ByteWriter _commands = new();
    private int _count;

    /// <summary>
    /// Whether the cluster is at feature level 7, at which all shards support decimals and type checks. The schema sets
    /// this for each statement.
    /// </summary>
    public bool SupportsTypeChecks { get; set; }

    public static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    public static RespValue ThrowIfError(RespValue reply) => !reply.IsError ? reply : throw ErrorOf(reply.Text);

    public static SqlException ErrorOf(string error) => new(
        SqlState.OfStoreError(error)
            // An error about a limit names its setting in parentheses, as in "(search-memory-max)".
            ?? (error.Contains("-max)", StringComparison.Ordinal) ? SqlState.LimitExceeded : SqlState.StoreFailed),
        error.StartsWith("ERR ", StringComparison.Ordinal) ? error[4..] : error);

    /// <param name="error">
    /// The store's error about a value that does not fit its column. It starts with <see cref="TypeMismatches.ErrorStart"/>.
    /// </param>
    public static SqlException TypeMismatch(string error) => new(SqlState.BadText, error["ERR ".Length..])
    {
        Hint = $"Correct the value, read it as text with {Table.DocumentColumn} ->> 'field', "
            + "or declare a table in which the column is text.",
    };

    public static StoredDocument DocumentOf(RespValue reply)
    {
        if (reply.IsError && reply.Text.StartsWith("WRONGTYPE", StringComparison.Ordinal))
            return new StoredDocument(null, IsWrongType: true);
        if (ThrowIfError(reply).Kind != RespKind.Array)
            return new StoredDocument(reply.IsNull ? null : reply.Bytes.ToArray());
        return new StoredDocument(reply.Items.Count == 0 ? null : HashFields.Write(HashFields.Of(
            reply.Items.Chunk(2).Select(static pair => (pair[0].Bytes.ToArray(), pair[1].Bytes.ToArray())))));
    }

    /// <summary>Queues a command for the next <see cref="Send"/>.</summary>
    public void Add(string command, params IEnumerable<byte[]> arguments)
    {
        byte[][] words = [Utf8(command), .. arguments];
        _commands.ArrayHeader(words.Length);
        foreach (byte[] word in words)
            _commands.Bulk(word);
        _count++;
    }

    public void AddRead(DocumentKind kind, byte[] key) => Add(kind switch { DocumentKind.Hash => "HGETALL", DocumentKind.Json => "JSON.GET", _ => "GET" }, key);

    /// <summary>Sends the queued commands and returns their replies. Error replies are returned, not thrown.</summary>
    public RespValue[] Send()
    {
        try
        {
            return _count == 0 ? [] : host.Call(_commands.Written, _count);
        }
        finally
        {
            _count = 0;
            _commands.ClearAndTrim(RetainedBufferBytesMax);
        }
    }

    public RespValue Call(string command, params IEnumerable<byte[]> arguments)
    {
        Add(command, arguments);
        return ThrowIfError(Send()[0]);
    }

    /// <summary>
    /// Throws if the user may not run a command, without running it: the store checks permissions when it queues a
    /// command after MULTI. A user who may not use MULTI and DISCARD is not checked.
    /// </summary>
    public void RequirePermission(string command, params IEnumerable<byte[]> arguments)
    {
        Add("DISCARD");
        if (IsDenied(Send()[0]))
            return;
        Add("MULTI");
        if (Send()[0].IsError)
            return;
        Add(command, arguments);
        Add("DISCARD");
        if (Send()[0] is var queued && IsDenied(queued))
            throw ErrorOf(queued.Text);

        static bool IsDenied(RespValue reply) =>
            reply.IsError && SqlState.OfStoreError(reply.Text) == SqlState.NoPrivilege;
    }

    /// <summary>
    /// Scans a range of partitions. Returns the partial results, each with the number of rows read, or null if they are
    /// too large for one reply.
    /// </summary>
    public List<(long Read, ReadOnlyMemory<byte> Rows)>? Scan(IndexDefinition? index, byte[] prefix, RowScan scan, int first, int count, Budget budget)
    {
        // Shards of an older release cannot run every scan, so this node does the rest of the work on their rows.
        if (!SupportsTypeChecks && ScanFallback.IsNeeded(scan))
        {
            var fallback = new ScanFallback(scan);
            return Scan(index, prefix, fallback.ShardScan, first, count, budget)?
                .ConvertAll(partial => (partial.Read, fallback.ScanReply(partial.Rows.Span)));
        }
        scan = SupportsTypeChecks ? scan : scan with { Checks = TypeChecks.None };
        budget.CheckTimeout();
        Add("TORC.ROWS", Utf8(index is null ? "PREFIX" : "INDEX"), index is null ? prefix : Utf8(index.Name),
            scan.Encode(), Utf8($"{first}"), Utf8($"{count}"), Utf8($"{budget.MsLeft + 1}"));
        RespValue reply = Send()[0];
        budget.CheckTimeout();
        if (reply.IsError && reply.Text == RowScan.TooLargeError)
            return null;
        if (reply.IsError && reply.Text.StartsWith(TypeMismatches.ErrorStart, StringComparison.Ordinal))
            throw TypeMismatch(reply.Text);
        return [.. ThrowIfError(reply).Items.Select(static partial => (new ByteReader(partial.Bytes.Span).ReadInt64(), partial.Bytes[sizeof(long)..]))];
    }
}
