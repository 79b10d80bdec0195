using System.Text;
using Torc.Base;
using Torc.Protocols.Memcached;

namespace Torc.Tests.Protocols.Memcached;

public sealed class MemcachedReaderTests
{
    private const int ValueBytesMax = 10;
    private static readonly string LongestKey = new('k', MemcachedRequest.KeyBytesMax);

    /// <summary>Pairs of client input and the requests that it parses to, as formatted by <see cref="Show"/>.</summary>
    public static TheoryData<string, string> Corpus => new()
    {
        { "get a\r\n", "Get a v; EndOfKeys" },
        { "  gets  a   bb \r\nget c\n", "Get a v c; Get bb v c; EndOfKeys; Get c v; EndOfKeys" },
        { "gat 5 a b\r\ngats -1 c\r\ngat 5\r\n", "Get a v T5; Get b v T5; EndOfKeys; Get c v c T-1; EndOfKeys; EndOfKeys" },
        { "get\r\ngat\r\ngets \r\n\r\nGET a\r\n", "EndOfKeys ERROR; EndOfKeys ERROR; EndOfKeys ERROR; Refused ERROR; Refused ERROR" },
        { "gat soon a b\r\nmn\r\n", $"EndOfKeys {MemcachedErrors.InvalidExpiry}; NoOperation meta" },
        { $"get {LongestKey} {LongestKey}k b\r\nmn\r\n", $"Get {LongestKey} v; EndOfKeys {MemcachedErrors.BadFormat}; NoOperation meta" },
        { "set a 4294967295 60 4\r\n\r\n\0ÿ\r\n", "Store a F4294967295 T60 =\r\n\0ÿ" },
        { "add a 0 0 0 noreply\r\n\r\nreplace a 0 0 1\nx\r\n", "Store a Add q T0; Store a Replace T0 =x" },
        { "append a 0 0 1\r\nx\r\nprepend a 0 0 1\r\ny\r\n", "Store a Append T0 =x; Store a Prepend T0 =y" },
        { "cas a 1 2 1 18446744073709551615 noreply\r\nx\r\n", "Store a q F1 T2 C18446744073709551615 =x" },
        { "set a 0 0 11\r\nflush_all\r\n\r\nmn\r\n", "StoreTooLarge a T0; NoOperation meta" },
        { "set a x 0 9\r\nflush_all\r\nmn\r\n", $"Refused {MemcachedErrors.BadFormat}; NoOperation meta" },
        { "set a 4294967296 0 1\r\nx\r\nset a 0 0 -1\r\nset a 0 0\r\n", $"Refused {MemcachedErrors.BadFormat}; Refused {MemcachedErrors.BadFormat}; Refused ERROR" },
        { "set a 0 0 1\r\nxy\r\n", $"Refused {MemcachedErrors.BadDataChunk}; Refused ERROR" },
        {
            "delete a\r\ndelete a 0 noreply\r\ndelete noreply\r\ndelete a 5\r\n",
            $"Delete a; Delete a q; Delete noreply; Refused {MemcachedErrors.DeleteFormat}"
        },
        { "incr a 7\r\ndecr a 0 noreply\r\nincr a -1\r\n", $"Count a Increment v D7; Count a Decrement q v D0; Refused {MemcachedErrors.InvalidDelta}" },
        { "touch a 4000000000\r\ntouch a never\r\n", $"Touch a T4000000000; Refused {MemcachedErrors.InvalidExpiry}" },
        { "flush_all\r\nflush_all 0 noreply\r\nflush_all 9\r\n", $"FlushAll; FlushAll q; Refused {MemcachedErrors.DelayedFlush}" },
        { "stats\r\nstats settings\r\nversion\r\nverbosity 1\r\n", "Stats; Stats settings; Version; Verbosity" },
        { "mg a t v Oxy k c N30 R9 q\r\n", "Get a meta q v c N30 R9 [ t Oxy ka c]" },
        { "mg YSBi k b s\r\nme YSBi b\r\nmg a b\r\n", $"Get a b meta [ kYSBi b s]; Describe a b meta [YSBi]; Refused {MemcachedErrors.BadBase64Key}" },
        { "ms a 2 MA F3 T4 C5 E6 I f\r\nxy\r\n", "Store a Append meta F3 T4 C5 E6 I =xy" },
        {
            "ms a 2 MX\r\nmn\r\nms a 2 T1 T1\r\nmn\r\nms a\r\n",
            $"Refused {MemcachedErrors.BadStoreMode}; Refused {MemcachedErrors.RepeatedFlag}; "
            + $"Refused {MemcachedErrors.BadFormat}"
        },
        { "md a I T3 q\r\nma a M- D2 J8 N0\r\nma a\r\n", "Delete a meta q T3 I; Count a Decrement meta N0 D2 J8; Count a Increment meta" },
        {
            $"mg a !\r\nmg a ÿ\r\nmg a O{LongestKey}\r\n",
            $"Refused {MemcachedErrors.UnknownFlag}; Refused {MemcachedErrors.RepeatedFlag}; "
            + $"Refused {MemcachedErrors.OpaqueTooLong}"
        },
        { "quit\r\nflush_all\r\n", "Close" },
        { "POST / HTTP/1.1\r\n\r\nflush_all\r\n", $"Close {MemcachedErrors.HttpNotSupported}" },
        { "cache_memlimit 7\r\n", $"Refused {MemcachedErrors.MemoryLimitTooSmall}" },
    };

    [Theory]
    [MemberData(nameof(Corpus))]
    public void Requests_are_the_same_wherever_the_input_is_split(string input, string expected)
    {
        byte[] bytes = Encoding.Latin1.GetBytes(input);
        for (int split = 0; split <= bytes.Length; split++)
            Read([bytes[..split], bytes[split..]]).ShouldBe(expected, $"split at {split}");
        Read(bytes.Chunk(1)).ShouldBe(expected);
    }

    [Fact]
    public void Only_a_list_of_keys_may_exceed_the_line_length_limit()
    {
        string words = string.Concat(Enumerable.Repeat(" key", MemcachedReader.LineBytesMax));
        foreach (int pieceBytes in (int[])[1, 1_000, 100_000])
        {
            Read(Encoding.ASCII.GetBytes($"get{words}\r\n").Chunk(pieceBytes)).Split("; ").Length.ShouldBe(MemcachedReader.LineBytesMax + 1);
            Read(Encoding.ASCII.GetBytes($"delete{words}\r\nmn\r\n").Chunk(pieceBytes)).ShouldBe($"Close {MemcachedErrors.LineTooLong}");
            Read(Encoding.ASCII.GetBytes($"get {words.Replace(' ', '-')}\r\n").Chunk(pieceBytes)).ShouldBe($"Close {MemcachedErrors.LineTooLong}");
        }
    }

    [Fact]
    public void Corrupt_input_never_throws_and_parses_the_same_however_it_is_split()
    {
        string[] inputs = [.. Corpus.Select(static row => row.Data.Item1)];
        for (ulong seed = 0; seed < 5_000; seed++)
        {
            var random = new SeededRandom(seed);
            byte[] bytes = Encoding.Latin1.GetBytes(inputs[random.Below(inputs.Length)] + inputs[random.Below(inputs.Length)]);
            for (int change = random.Below(4); change >= 0; change--)
                bytes[random.Below(bytes.Length)] = random.Chance(0.5) ? (byte)random.Next() : " \r\n0-\0"u8[random.Below(6)];
            Read(bytes.Chunk(1 + random.Below(9))).ShouldBe(Read([bytes]), $"seed {seed}");
        }
    }

    private static string Read(IEnumerable<byte[]> pieces)
    {
        using var reader = new MemcachedReader();
        var requests = new List<string>();
        foreach (byte[] piece in pieces)
        {
            ReadOnlySpan<byte> rest = piece;
            while (reader.TryRead(ref rest, ValueBytesMax))
                requests.Add(Show(reader.Request));
            rest.Length.ShouldBe(0);
        }
        return string.Join("; ", requests);
    }

    private static string Show(MemcachedRequest request)
    {
        if (request.Verb is MemcachedVerb.Refused or MemcachedVerb.EndOfKeys or MemcachedVerb.Close)
            return $"{request.Verb} {request.Error}".TrimEnd();
        (bool IsThere, string Text)[] parts =
        [
            (true, $"{request.Verb}"), (!request.Key.IsEmpty, Encoding.Latin1.GetString(request.Key)), (request.Mode != MemcachedMode.Set, $"{request.Mode}"),
            (request.IsMeta, "meta"), (request.IsQuiet, "q"), (request.WantsValue, "v"), (request.WantsCas, "c"), (request.Flags != 0, $"F{request.Flags}"),
            (request.Ttl is not null, $"T{request.Ttl}"), (request.CreateOnMissTtl is not null, $"N{request.CreateOnMissTtl}"),
            (request.RecacheTtl is not null, $"R{request.RecacheTtl}"),
            (request.Cas is not null, $"C{request.Cas}"), (request.NewCas is not null, $"E{request.NewCas}"), (request.Delta != 1, $"D{request.Delta}"),
            (request.InitialValue != 0, $"J{request.InitialValue}"), (request.MarksStale, "I"),
            (request.ReplyFlags.Length > 0, $"[{Encoding.Latin1.GetString(request.ReplyFlags.Written)}]"),
            (request.Value.Length > 0, $"={Encoding.Latin1.GetString(request.Value.Written)}"),
        ];
        return string.Join(' ', parts.Where(static part => part.IsThere).Select(static part => part.Text));
    }
}
