using System.Buffers.Binary;
using System.Text;
using Torc.Protocols.Resp;
using Torc.Sql;
using Torc.Sql.Wire;

namespace Torc.Tests.Sql.Wire;

/// <summary>
/// Drives a PostgreSQL protocol session in memory, by default on a store without tables. It renders each reply message
/// as its type letter with selected fields, for example "T D(1) C(SELECT 1) Z(I)".
/// </summary>
internal sealed class PostgresTestClient : ISqlHost, IPostgresClient, IDisposable
{
    private readonly PostgresSession _session;
    private readonly List<byte> _sent = [];

    public PostgresTestClient(params string[] settings)
    {
        _session = new PostgresSession(this, this);
        _session.Open((Startup)StartupPacket.Parse(Fields([3 << 16, "user", "ann", .. settings, ""])), new CancelRequest(1, 2));
        Greeting = Exchange();
    }

    public string Greeting { get; }

    public bool IsClosed { get; private set; }

    public int LargestSendBytes { get; private set; }

    public SqlLimits Limits { get; init; } = new();

    /// <summary>If set, runs the session's Redis commands in place of the empty store.</summary>
    public ISqlHost? Store { get; init; }

    public string User => "ann";

    public long Id => 1;

    public long WallMicros => 0;

    public long MonotonicMicros => 0;

    public bool IsCancelled => false;

    public static byte[] Message(char kind, params object[] fields) =>
        [(byte)kind, .. Fields([Fields(fields).Length + 4]), .. Fields(fields)];

    /// <summary>Delivers each byte array as a separate read, and returns the rendered replies.</summary>
    public string Exchange(params byte[][] pieces)
    {
        foreach (byte[] piece in pieces)
            IsClosed |= !_session.Receive(piece);
        List<string> words = [];
        for (Span<byte> rest = _sent.ToArray(); !rest.IsEmpty;)
        {
            int end = 1 + BinaryPrimitives.ReadInt32BigEndian(rest[1..]);
            words.Add((char)rest[0] + FormatFields((char)rest[0], rest[5..end]));
            rest = rest[end..];
        }
        _sent.Clear();
        return string.Join(' ', words);
    }

    public string Query(string text) => Exchange(Message('Q', text));

    public RespValue[] Call(ReadOnlySpan<byte> commands, int count)
    {
        if (Store is not null)
            return Store.Call(commands, count);
        ReadOnlySpan<byte> noIndexes = "*1\r\n:1\r\n"u8;
        new RespReplyReader().Read(ref noIndexes, out RespValue? reply, out _);
        return [.. Enumerable.Repeat(reply!, count)];
    }

    public void Sleep(int milliseconds) => throw new NotSupportedException();

    public void FillRandom(Span<byte> bytes) => bytes.Fill(7);

    public byte[]? ReadTimeZone(string name) => null;

    public void Send(ReadOnlyMemory<byte> bytes)
    {
        LargestSendBytes = Math.Max(LargestSendBytes, bytes.Length);
        _sent.AddRange(bytes.Span);
    }

    public void Begin(string text)
    {
    }

    public void MarkIdle()
    {
    }

    public void Dispose() => _session.Dispose();

    private static byte[] Fields(object[] fields) => [.. fields.SelectMany(static field => field switch
    {
        string text => Encoding.UTF8.GetBytes(text + "\0"),
        char letter => [(byte)letter],
        short small => BitConverter.GetBytes(BinaryPrimitives.ReverseEndianness(small)),
        int number => BitConverter.GetBytes(BinaryPrimitives.ReverseEndianness(number)),
        _ => (byte[])field,
    })];

    private static string FormatFields(char kind, ReadOnlySpan<byte> body)
    {
        string[] texts = Encoding.UTF8.GetString(body).Split('\0');
        return kind switch
        {
            'E' or 'N' => $"({string.Join(
                ',', texts.Where(static field => field is ['C' or 'P', ..]).Select(static field => field[1..]))})",
            'C' or 'Z' or 'd' => $"({texts[0]})",
            'S' => $"({texts[0]}={texts[1]})",
            'D' or 't' => $"({string.Join(',', Values(kind, new MessageReader(body)))})",
            _ => "",
        };
    }

    private static string[] Values(char kind, MessageReader reader)
    {
        string[] values = new string[reader.UInt16()];
        for (int index = 0; index < values.Length; index++)
        {
            int number = reader.Int32();
            values[index] = kind == 't' ? $"{number}" : number < 0 ? "null"
                : reader.Take(number) is var bytes && bytes is [0, ..] ? Convert.ToHexString(bytes)
                : Encoding.UTF8.GetString(bytes);
        }
        return values;
    }
}
