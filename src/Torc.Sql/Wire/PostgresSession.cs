using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Torc.Base;
using Torc.Sql.Running;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Wire;

/// <summary>The connection of a <see cref="PostgresSession"/>.</summary>
public interface IPostgresClient
{
    /// <summary>
    /// Blocks until the bytes are written to the socket. If the client has disconnected, the bytes are dropped and the
    /// host cancels the statement.
    /// </summary>
    void Send(ReadOnlyMemory<byte> bytes);

    /// <summary>Called when a statement starts or resumes.</summary>
    /// <exception cref="SqlException">The user is not allowed to run statements.</exception>
    void Begin(string text);

    /// <summary>Called when no statement is running anymore.</summary>
    void MarkIdle();
}

/// <summary>
/// Implements PostgreSQL's protocol 3.0 after authentication: simple queries, extended queries and COPY. Only one
/// thread may use it at a time. A portal is a prepared statement with bound parameters.
/// Client message types: Q Query, P Parse, B Bind, D Describe, E Execute, C Close, H Flush, S Sync, X Terminate, F
/// FunctionCall, d CopyData, c CopyDone, f CopyFail.
/// Server message types: R Authentication, K BackendKeyData, S ParameterStatus, Z ReadyForQuery, 1 ParseComplete, 2
/// BindComplete, 3 CloseComplete, t ParameterDescription, D DataRow, C CommandComplete, s PortalSuspended, I
/// EmptyQueryResponse, G CopyInResponse, H CopyOutResponse, d CopyData, c CopyDone, E Error, N Notice.
/// </summary>
public sealed class PostgresSession(ISqlHost host, IPostgresClient client) : IDisposable
{
    private const int HeaderBytes = 5, FlushBytes = 64 << 10, DataBytesMax = 65 << 20, TextBytesMax = 16 << 20, RowBytesMax = 256 << 20;
    private const int SkippedBytesMax = 1 << 30;
    private const int StatementsMax = 10_000, PortalsMax = 100;

    private readonly SqlSession _session = new(host);
    private readonly ByteWriter _input = new(), _output = new();
    private readonly ConditionalWeakTable<Prepared, string> _texts = [];
    private readonly Dictionary<string, Portal> _portals = [];
    private readonly Dictionary<string, string> _reportedSettings = [];
    private Prepared? _unnamedStatement;
    private Queue<Statement>? _simpleQuery; // the remaining statements of a simple query
    private (Result Result, CopyReader Reader)? _copy;
    private string _text = ""; // the statement text that error positions refer to
    private int _completeLength; // the end of the last complete message in the output
    private int _bytesToSkip; // the remaining bytes of an oversized message
    private bool _skipsToSync, _isClosed;

    /// <summary>The number of rows that the running statement has read. Any thread may read it.</summary>
    public long RowsRead => _session.RowsRead;

    /// <summary>Applies the startup settings, and sends AuthenticationOk, the cancel key and ReadyForQuery.</summary>
    /// <exception cref="SqlException">A setting has an invalid value.</exception>
    public void Open(Startup startup, CancelRequest key)
    {
        foreach ((string name, string value) in startup.AllSettings())
            _session.ApplyStartupSetting(name, value);
        int at = _output.Begin('R');
        _output.Int32(0);
        _output.End(at);
        at = _output.Begin('K');
        _output.Int32(key.ProcessId);
        _output.Int32(key.Secret);
        _output.End(at);
        WriteReadyForQuery();
        Flush();
    }

    /// <summary>
    /// Buffers input, which may be split at any byte, and handles all complete messages. Returns false if the
    /// connection should be closed.
    /// </summary>
    public bool Receive(ReadOnlySpan<byte> bytes)
    {
        int skipped = Math.Min(_bytesToSkip, bytes.Length);
        _bytesToSkip -= skipped;
        _input.Write(bytes[skipped..]);
        _copy?.Result.Resume();
        int taken = 0;
        while (!_isClosed && _input.Written[taken..] is { Length: >= HeaderBytes } rest)
        {
            char kind = (char)rest[0];
            int length = BinaryPrimitives.ReadInt32BigEndian(rest[1..]);
            if (ValidateHeader(kind, length) is { } error)
            {
                if (kind is 'Q' or 'P' or 'B' or 'd' && length is >= sizeof(int) and <= SkippedBytesMax)
                {
                    taken += Skip(kind, 1 + length, rest.Length, error);
                    continue;
                }
                _output.Write(ServerMessages.Fatal(error));
                _isClosed = true;
            }
            if (_isClosed || rest.Length <= length)
                break;
            HandleMessage(kind, rest[HeaderBytes..(1 + length)]);
            taken += 1 + length;
        }
        if (taken == _input.Length)
            _input.ClearAndTrim(2 * FlushBytes);
        else if (taken > 0)
            _input.DropFirst(taken);
        if (_copy is null)
            client.MarkIdle();
        Flush();
        return !_isClosed;
    }

    public void Dispose()
    {
        CloseResults();
        _session.Dispose();
        _input.Dispose();
        _output.Dispose();
    }

    /// <summary>
    /// Returns an error if a message has an invalid type or length, which breaks the framing, or if it is too large to
    /// buffer. Otherwise returns null.
    /// </summary>
    private static SqlException? ValidateHeader(char kind, int length)
    {
        int bytesMax = kind is 'B' or 'd' ? DataBytesMax : kind is 'Q' or 'P' ? TextBytesMax : StartupPacket.BytesMax;
        return !"QPBDECHSXdcfF".Contains(kind, StringComparison.Ordinal)
            ? new SqlException(SqlState.ProtocolViolation, $"invalid frontend message type {(int)kind}")
            : length < sizeof(int) ? new SqlException(SqlState.ProtocolViolation, "invalid message length")
            : length > bytesMax
                ? new SqlException(SqlState.LimitExceeded, $"a message of {length} bytes is longer than {bytesMax}")
                {
                    Hint = "Use COPY to load many rows.",
                }
            : null;
    }

    /// <summary>
    /// Refuses a message that is too long, and returns how many of its bytes have arrived. The connection stays open,
    /// because a client that is still sending would report a crash instead of reading the error.
    /// </summary>
    private int Skip(char kind, int bytes, int available, SqlException error)
    {
        _bytesToSkip = Math.Max(bytes - available, 0);
        if (!_skipsToSync && (kind != 'd' || _copy is not null))
        {
            _completeLength = _output.Length;
            _simpleQuery = kind == 'Q' ? [] : _simpleQuery;
            Fail(error);
        }
        return bytes - _bytesToSkip;
    }

    private void HandleMessage(char kind, ReadOnlySpan<byte> body)
    {
        _isClosed = kind == 'X';
        if (_isClosed || (_skipsToSync && kind != 'S'))
            return;
        _completeLength = _output.Length;
        try
        {
            if (_copy is { } copy)
                HandleCopy(kind, body, copy.Result, copy.Reader);
            else
                HandleRequest(kind, new MessageReader(body));
        }
        catch (Exception error)
        {
            Fail(error);
        }
        if (_output.Length >= FlushBytes)
            Flush();
    }

    private void HandleRequest(char kind, MessageReader message)
    {
        _text = "";
        switch (kind)
        {
            case 'Q':
                Query(ref message);
                break;
            case 'P':
                Parse(ref message);
                break;
            case 'B':
                Bind(ref message);
                break;
            case 'D' or 'C':
                DescribeOrClose(kind, ref message);
                break;
            case 'E':
                Execute(ref message);
                break;
            case 'S':
                WriteReadyForQuery();
                break;
            case 'H':
                Flush();
                break;
            case 'F':
                _simpleQuery = [];
                throw SqlException.NotSupported("calling a function by its OID");
            default:
                break; // ignores the remaining messages of a failed COPY
        }
    }

    private void Query(ref MessageReader message)
    {
        (_simpleQuery, _unnamedStatement) = ([], null);
        ClosePortal("");
        Begin(TextForm.Decode(message.NulTerminatedString()));
        message.ExpectEnd();
        _simpleQuery = new Queue<Statement>(StatementParser.Parse(_text));
        if (_simpleQuery.Count == 0)
            _output.Message('I');
        ContinueQuery();
    }

    private void ContinueQuery()
    {
        while (_simpleQuery!.TryDequeue(out Statement? statement))
        {
            Begin(_text);
            var portal = new Portal(new Prepared(statement, [], null), _text, [], []) { Result = _session.Execute(statement) };
            _portals[""] = portal;
            if (portal.Result is { Copy: null, Columns: { } columns })
                _output.RowDescription(columns, []);
            SendResult(portal, rowsMax: 0);
            if (_copy is not null)
                return;
            ClosePortal("");
        }
        WriteReadyForQuery();
    }

    private void Parse(ref MessageReader message)
    {
        string name = message.Name();
        _unnamedStatement = name.Length == 0 ? null : _unnamedStatement;
        Begin(TextForm.Decode(message.NulTerminatedString()));
        var types = new SqlType?[message.UInt16()];
        for (int index = 0; index < types.Length; index++)
        {
            if (message.Int32() is not 0 and var oid && oid != SqlType.Unknown.Oid)
                types[index] = SqlType.Find(oid) ?? throw SqlException.NotSupported(
                    $"the type of parameter ${index + 1} (OID {oid})", hint: "Send it as text.");
        }
        message.ExpectEnd();
        if (name.Length > 0)
            CheckCanPrepare(name);
        List<Statement> statements = StatementParser.Parse(_text);
        if (statements.Count > 1)
            throw new SqlException(SqlState.Syntax, "cannot insert multiple commands into a prepared statement");
        Prepared prepared = _session.Prepare(statements.FirstOrDefault(), types);
        _texts.AddOrUpdate(prepared, _text);
        if (name.Length == 0)
            _unnamedStatement = prepared;
        else
            _session.Statements[name] = prepared;
        _output.Message('1');
    }

    private void CheckCanPrepare(string name)
    {
        if (_session.Statements.ContainsKey(name))
            throw new SqlException(SqlState.DuplicateStatement, $"prepared statement {SqlException.Quote(name)} already exists");
        if (_session.Statements.Count >= StatementsMax || _text.Length + _session.Statements.Values.Sum(prepared => TextOf(prepared).Length) > TextBytesMax)
            throw new SqlException(SqlState.LimitExceeded,
                $"a connection can have at most {StatementsMax} prepared statements, with {TextBytesMax} "
                    + "characters in total")
            {
                Hint = "Close some, or send DEALLOCATE ALL.",
            };
    }

    private void Bind(ref MessageReader message)
    {
        (string name, Prepared prepared) = (message.Name(), StatementOf(message.Name()));
        if (name.Length == 0)
            ClosePortal(name);
        if (_portals.ContainsKey(name))
            throw new SqlException(SqlState.DuplicatePortal, $"portal {SqlException.Quote(name)} already exists");
        if (_portals.Count >= PortalsMax)
            throw new SqlException(SqlState.LimitExceeded, $"a connection can have at most {PortalsMax} portals")
            {
                Hint = "Close some, or end the transaction.",
            };
        _portals[name] = Portal.Read(ref message, prepared, TextOf(prepared));
        _output.Message('2');
    }

    private void DescribeOrClose(char kind, ref MessageReader message)
    {
        (char target, string name) = ((char)message.Byte(), message.Name());
        message.ExpectEnd();
        if (target is not ('S' or 'P'))
            throw message.Malformed();
        if (kind == 'C')
        {
            if (target == 'P')
                ClosePortal(name);
            else if (name.Length == 0)
                _unnamedStatement = null;
            else
                _session.Statements.Remove(name);
            _output.Message('3');
            return;
        }
        if (target == 'P' && !_portals.ContainsKey(name) && _session.Cursors.ColumnsOf(name) is { } cursorColumns)
        {
            _output.RowDescription(cursorColumns, []);
            return;
        }
        Prepared prepared = target == 'S' ? StatementOf(name) : PortalOf(name).Prepared;
        if (target == 'S')
        {
            int at = _output.Begin('t');
            _output.Int16(prepared.Parameters.Length);
            foreach (SqlType type in prepared.Parameters)
                _output.Int32(type.Oid);
            _output.End(at);
        }
        _output.RowDescription(prepared.Statement is Copy ? null : prepared.Columns, target == 'S' ? [] : PortalOf(name).Formats);
    }

    private void Execute(ref MessageReader message)
    {
        (Portal portal, int rowsMax) = (PortalOf(message.Name()), message.Int32());
        message.ExpectEnd();
        Begin(portal.Text);
        if (portal.Prepared.Statement is null)
        {
            _output.Message('I');
            return;
        }
        if (portal.IsDone)
        {
            _output.Message('C', portal.Prepared.Statement is QueryStatement
                ? "SELECT 0"
                : throw new SqlException(SqlState.WrongState, "the portal has already been run"));
            return;
        }
        portal.Result?.Resume();
        portal.Result ??= _session.Execute(portal.Prepared, portal.Values);
        SendResult(portal, rowsMax);
    }

    /// <summary>
    /// Sends a portal's rows, up to <paramref name="rowsMax"/> if that is positive. For COPY FROM, it starts receiving
    /// rows instead.
    /// </summary>
    private void SendResult(Portal portal, int rowsMax)
    {
        Result result = portal.Result!;
        CopyFormat? format = result.Copy is { } copy ? CopyFormat.Of(copy.Options) : null;
        portal.IsDone = true;
        if (result.CopyLoader is { } load)
        {
            _output.CopyResponse('G', load.ColumnCount);
            _copy = (result, new CopyReader(format!, load.ColumnCount, load.Add));
            return;
        }
        WriteNotices();
        if (format is not null)
            SendCopy(result, format);
        else
            portal.IsDone = SendRows(result, portal.Formats, rowsMax);
        if (!portal.IsDone)
            _session.PausedResults.Add(result);
        WriteNotices();
        _output.Message(portal.IsDone ? 'C' : 's', portal.IsDone ? [result.Tag] : []);
        _completeLength = _output.Length;
    }

    /// <summary>Returns true if all rows were sent, and false if the row limit was reached first.</summary>
    private bool SendRows(Result result, bool[] formats, int rowsMax)
    {
        for (long sent = 0; rowsMax <= 0 || sent < rowsMax; sent++)
        {
            if (result.Read() is not { } row)
                return true;
            ResultColumn[] columns = result.Columns!;
            int at = _output.Begin('D');
            _output.Int16(columns.Length);
            for (int index = 0; index < columns.Length; index++)
            {
                _output.Value(row[index], columns[index].Type, formats.IsBinary(index));
                // A row may exist in several buffers at once on its way to the socket.
                if (_output.Length - at > host.Limits.MemoryBytesMax / RespSql.CopiesOfReply)
                    throw RespSql.TooLarge("a row", host.Limits, "Select fewer or shorter values.");
                if (_output.Length > RowBytesMax)
                    throw new SqlException(SqlState.LimitExceeded, $"a row has more than {RowBytesMax} bytes");
            }
            EndRow(at);
        }
        return false;
    }

    private void SendCopy(Result result, CopyFormat format)
    {
        ResultColumn[] columns = result.Columns!;
        _output.CopyResponse('H', columns.Length);
        _completeLength = _output.Length;
        if (format.HasHeader)
            SendLine(columns.Select(static column => column.Name));
        while (result.Read() is { } row)
            SendLine(columns.Select((column, index) => row[index] is { } value ? TextForm.Format(value, column.Type) : null));
        _output.Message('c');

        void SendLine(IEnumerable<string?> fields)
        {
            int at = _output.Begin('d');
            _output.Utf8(format.FormatLine(fields));
            EndRow(at);
        }
    }

    private void EndRow(int at)
    {
        _output.End(at);
        _completeLength = _output.Length;
        if (_completeLength >= FlushBytes)
            Flush();
    }

    private void HandleCopy(char kind, ReadOnlySpan<byte> body, Result result, CopyReader reader)
    {
        if (kind == 'f')
            throw new SqlException(SqlState.Cancelled, $"COPY from stdin failed: {TextForm.Decode(body.TrimEnd((byte)0))}");
        if (kind is not ('d' or 'c' or 'H' or 'S'))
            throw new SqlException(SqlState.ProtocolViolation, $"unexpected message type {(int)kind} during COPY from stdin");
        if (kind == 'd')
            reader.Feed(body);
        if (kind != 'c')
            return;
        reader.Finish();
        string tag = result.CopyLoader!.Finish();
        _copy = null;
        WriteNotices();
        _output.Message('C', tag);
        _completeLength = _output.Length;
        if (_simpleQuery is null)
            return;
        ClosePortal("");
        ContinueQuery();
    }

    private void Fail(Exception thrown)
    {
        string? where = _copy is { } copy ? $"COPY, line {copy.Reader.Line}" : null;
        SqlException error = _session.Fail(thrown);
        error = _copy?.Result.CopyLoader!.WithRowsWritten(error) ?? error;
        CloseResults();
        _output.Truncate(_completeLength);
        WriteNotices();
        _output.ErrorOrNotice('E', "ERROR", error.Code, error.Message, error.Hint, _text.Length > 0 && where is null ? error.PositionIn(_text) : 0, where);
        _skipsToSync = _simpleQuery is null;
        if (!_skipsToSync)
            WriteReadyForQuery();
    }

    private void WriteReadyForQuery()
    {
        (_simpleQuery, _skipsToSync) = (null, false);
        // The status I (idle) means that no transaction is open.
        if (_session.Status == 'I')
            CloseResults();
        client.MarkIdle();
        WriteNotices();
        foreach ((string name, string value) in _session.ReportedSettings)
        {
            if (_reportedSettings.GetValueOrDefault(name) != value)
                _output.Message('S', name, _reportedSettings[name] = value);
        }
        int at = _output.Begin('Z');
        _output.WriteByte((byte)_session.Status);
        _output.End(at);
    }

    private void Begin(string text) => client.Begin(_text = text);

    private void WriteNotices()
    {
        while (_session.Notices.TryDequeue(out Notice? notice))
            _output.ErrorOrNotice('N', notice.Severity, notice.Code, notice.Message);
        _completeLength = _output.Length;
    }

    private void Flush()
    {
        if (_output.Length > 0)
            client.Send(_output.WrittenMemory);
        _output.ClearAndTrim(2 * FlushBytes);
        _completeLength = 0;
    }

    private string TextOf(Prepared prepared) => _texts.TryGetValue(prepared, out string? text) ? text : "";

    private Prepared StatementOf(string name) => (name.Length == 0 ? _unnamedStatement : _session.Statements.GetValueOrDefault(name))
        ?? throw new SqlException(SqlState.NoStatement, $"prepared statement {SqlException.Quote(name)} does not exist");

    private Portal PortalOf(string name) => _portals.GetValueOrDefault(name)
        ?? throw new SqlException(SqlState.NoPortal, $"portal {SqlException.Quote(name)} does not exist");

    private void ClosePortal(string name)
    {
        if (_portals.Remove(name, out Portal? portal))
            portal.Dispose();
    }

    private void CloseResults()
    {
        foreach (Portal portal in _portals.Values)
            portal.Dispose();
        _portals.Clear();
        _copy = null;
    }
}
