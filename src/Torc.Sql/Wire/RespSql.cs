using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Sql.Running;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Wire;

/// <summary>
/// Runs the TORC.SQL command for one connection. A RESP array starts with its length, so the entire reply is built in
/// memory before it is sent.
/// </summary>
public sealed class RespSql(ISqlHost host) : IDisposable
{
    /// <summary>The number of copies of a reply that may exist in buffers on the way to the socket.</summary>
    internal const int CopiesOfReply = 4;

    private const long ReplyBytesMax = 512 << 20;

    /// <summary>
    /// Rows are collected in buffers of this size, because a single buffer that grows by doubling needs up to three
    /// times the size of its contents.
    /// </summary>
    private const int PieceBytes = 64 << 10;

    private readonly SqlSession _session = new(host);

    /// <summary>The number of rows that the running statement has read. Any thread may read it.</summary>
    public long RowsRead => _session.RowsRead;

    /// <summary>Whether a transaction is open. The status I means idle.</summary>
    public bool IsInTransaction => _session.Status != 'I';

    /// <summary>
    /// Runs a statement with its parameters and returns the encoded reply, which may be an error reply.
    /// </summary>
    public byte[] Run(byte[][] arguments, RespProtocol protocol)
    {
        string text = "";
        try
        {
            text = TextForm.Decode(arguments[0]);
            using Result? result = Execute(text, arguments[1..]);
            return ReplyOf(result, protocol);
        }
        catch (Exception error)
        {
            using var reply = new ByteWriter();
            reply.Error(ErrorText(_session.Fail(error), text));
            return reply.Written.ToArray();
        }
        finally
        {
            _session.Notices.Clear();
        }
    }

    public void Dispose() => _session.Dispose();

    internal static SqlException TooLarge(string subject, SqlLimits limits, string hint) => new(SqlState.OutOfMemory,
        $"{subject} needs more than {limits.MemoryBytesMax} bytes of memory to be sent (sql-memory-max)")
    {
        Hint = hint,
    };

    private Result? Execute(string text, byte[][] parameters)
    {
        Statement? statement = StatementParser.Parse(text) switch
        {
            [] => null,
            [Copy] => throw SqlException.NotSupported("COPY in TORC.SQL",
                hint: "Use SELECT or INSERT here, or psql's \\copy on sql-port."),
            [var only] => only,
            _ => throw new SqlException(SqlState.Syntax, "TORC.SQL takes one statement")
            {
                Hint = "Send them one by one; BEGIN and COMMIT span the calls of a connection."
            },
        };
        if (statement is null)
            return null;
        if (parameters.Length == 0)
            return _session.Execute(statement);
        Prepared prepared = _session.Prepare(statement, []);
        if (prepared.Parameters.Length != parameters.Length)
            throw new SqlException(SqlState.NoParameter, $"the statement has {prepared.Parameters.Length} parameters, and {parameters.Length} were given");
        return _session.Execute(prepared, [.. parameters.Select((bytes, index) => TextForm.Parse(BinaryForm.DecodeText(bytes), prepared.Parameters[index]))]);
    }

    private byte[] ReplyOf(Result? result, RespProtocol protocol)
    {
        ResultColumn[] columns = result?.Columns ?? [];
        List<byte[]> pieces = [];
        int count = result is null ? 0 : CollectRows(result, protocol, pieces);
        using var frame = new ByteWriter();
        frame.MapHeader(5, protocol);
        WriteTexts(frame, "columns", [.. columns.Select(static column => column.Name)]);
        WriteTexts(frame, "types", [.. columns.Select(static column => column.Type.DisplayName)]);
        frame.Bulk("rows"u8);
        frame.ArrayHeader(count);
        pieces.Insert(0, frame.Written.ToArray());
        frame.Clear();
        frame.Bulk("done"u8);
        frame.Bulk(result?.Tag ?? "");
        WriteTexts(frame, "notices", [.. _session.Notices.Select(static notice => notice.Message)]);
        pieces.Add(frame.Written.ToArray());

        byte[] reply = new byte[pieces.Sum(static piece => piece.Length)];
        int at = 0;
        foreach (byte[] piece in pieces)
        {
            piece.CopyTo(reply, at);
            at += piece.Length;
        }
        return reply;
    }

    /// <summary>Adds the encoded rows to <paramref name="pieces"/>, and returns the number of rows.</summary>
    private int CollectRows(Result result, RespProtocol protocol, List<byte[]> pieces)
    {
        const string Hint = "Narrow the query, read it through a cursor, or use sql-port, which streams rows.";
        using var piece = new ByteWriter();
        long collected = 0;
        int count = 0;
        for (; result.Read() is { } row; count++)
        {
            ResultColumn[] columns = result.Columns!;
            piece.ArrayHeader(columns.Length);
            for (int index = 0; index < columns.Length; index++)
            {
                WriteValue(piece, row[index], columns[index].Type, protocol);
                if (collected + piece.Length > host.Limits.MemoryBytesMax / CopiesOfReply)
                    throw TooLarge("the reply", host.Limits, Hint);
                if (collected + piece.Length > ReplyBytesMax)
                    throw new SqlException(SqlState.OutOfMemory, $"the reply has more than {ReplyBytesMax} bytes")
                    {
                        Hint = Hint,
                    };
                if (piece.Length < PieceBytes)
                    continue;
                pieces.Add(piece.Written.ToArray());
                collected += piece.Length;
                piece.Clear();
            }
        }
        pieces.Add(piece.Written.ToArray());
        return count;
    }

    private static void WriteTexts(ByteWriter reply, string name, string[] texts)
    {
        reply.Bulk(name);
        reply.ArrayHeader(texts.Length);
        foreach (string text in texts)
            reply.Bulk(text);
    }

    private static void WriteValue(ByteWriter rows, object? value, SqlType type, RespProtocol protocol)
    {
        if (value is null)
            rows.Null(protocol);
        else if (type.Family == Family.Boolean)
            rows.Boolean((long)value != 0, protocol);
        else if (type.Family == Family.Integer)
            rows.Integer((long)Numbers.CoerceTo(value, type));
        else
            rows.Bulk(TextForm.Format(value, type));
    }

    private static string ErrorText(SqlException error, string text)
    {
        string prefix = SqlState.OfStoreError(error.Message) is not null ? "" : error.Code switch
        {
            SqlState.NoPrivilege => "NOPERM ",
            SqlState.Unavailable => "UNAVAILABLE ",
            SqlState.Cancelled when error.Message.Contains("timeout", StringComparison.Ordinal) => "TIMEOUT ",
            SqlState.OutOfMemory => "OOM ",
            SqlState.DiskFull => "DISKFULL ",
            _ => "ERR ",
        };
        string position = error.At < 0 ? "" : $", position {error.PositionIn(text)}";
        return $"{prefix}{error.Message} (SQLSTATE {error.Code}{position}){(error.Hint is null ? "" : ". " + error.Hint)}".ReplaceLineEndings(" ");
    }
}
