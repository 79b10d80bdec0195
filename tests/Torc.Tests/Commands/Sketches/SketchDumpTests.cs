using System.Text;
using Torc.Base;
using Torc.Commands.Dumps;
using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Commands.Sketches;
using Torc.Commands.Types;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Protocols.Resp;
using Torc.Tests.Commands.Documents;
using Torc.Tests.Commands.Dumps;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Sketches;

public sealed class SketchDumpTests
{
    private readonly LoopNode _node = new LoopCluster(1)[0];

    /// <summary>Commands that create the key k, and commands that use it.</summary>
    public static TheoryData<string, string> Examples => new()
    {
        { "CF.INSERT k CAPACITY 4 ITEMS a b c d e f g", "CF.INSERT k ITEMS x y z; CF.DEL k a; CF.COMPACT k" },
        { "CMS.INITBYDIM k 5 3; CMS.INCRBY k a 1 b 20", "CMS.INCRBY k a 1; CMS.MERGE k 2 k k; CMS.QUERY k a" },
        { "TOPK.RESERVE k 3 4 2 0.9; TOPK.ADD k a b a", "TOPK.INCRBY k x 9 y 99 z 7; TOPK.LIST k; TOPK.COUNT k a" },
        {
            "TDIGEST.CREATE k COMPRESSION 1; TDIGEST.ADD k 1 2 3 4 5 6 7",
            "TDIGEST.QUANTILE k 0.3 0.9; TDIGEST.CDF k 1 3.5 9; TDIGEST.ADD k 1 2 3 4 5 6 7 8 9 10 11 12 13; "
                + "TDIGEST.MERGE k 1 k"
        },
    };

    [Theory]
    [InlineData(
        "CF.RESERVE k 4 EXPANSION 2; CF.INSERT k ITEMS a b c d e f g h i j a; CF.DEL k c",
        """
        B4EwFuWiiYIUBAICAgICCgIBAgICFAICAgIFBAAAxBACBAUIzUvEvKkVHAYADgBRYCFnPDJ9ZQ==
        """)]
    [InlineData(
        "CMS.INITBYDIM k 5 3; CMS.INCRBY k a 1 b 20 a-longer-item 300",
        """
        B4EIxKT5Ng8QAAIFAgMCQUEFwyI8BAAAAAAUIAMBLAEgBCAAQAZAC0ATwABAE0AAwAeAHwEAAAAOAEe2BQuoGpmB
        """)]
    [InlineData(
        "TOPK.RESERVE k 3 4 2 1; TOPK.INCRBY k a 5 b 9; TOPK.ADD k c d a d",
        """
        B4FOikr5Ng8QAAIDAgQCAgQAAAAAAADwPwXDMUBADJft3yoJAAAAEN6lrgEgBwQX9TzyBCAHwABADwAFIAwAl6AnBONsmsACIA+AAAEAAAXD
        OkBIEONsmsABAAAAUNG6Ya5/AAACIAtAAAMX9TzyQBcAQKAXAAVAFCAAA5ft3ypAFwA4oBcACSATIAAAAAUCZAAFAmEABQJiAAAOAIYJmv9n
        1etH
        """)]
    [InlineData(
        "TDIGEST.CREATE k COMPRESSION 10; TDIGEST.ADD k 9 1 8 2 7 3 6 4 5 0.5 12 -3",
        """
        B4FMMhL5Ng8QAAQAAAAAAAAkQAQAAAAAAAAIwAQAAAAAAAAoQAJARgIHAgACAQQAAAAAAAAoQAQAAAAAAAAAAAQAAAAAAAAIwAQAAAAAAADg
        PwQAAAAAAAD4PwQAAAAAAAASQAQAAAAAAAAeQAQAAAAAAAAiQAQAAAAAAAAoQAQAAAAAAADwPwQAAAAAAADwPwQAAAAAAAAAQAQAAAAAAAAQ
        QAQAAAAAAAAAQAQAAAAAAADwPwQAAAAAAADwPwAOABOTefYvIcsq
        """)]
    [InlineData(
        "TDIGEST.CREATE k; TDIGEST.ADD k 7",
        """
        B4FMMhL5Ng8QAAQAAAAAAABZQAQAAAAAAAAcQAQAAAAAAAAcQAJCYgIAAgECAAQAAAAAAAAAAAQAAAAAAADwPwAOABM8DTG/iY9t
        """)]
    public void A_value_equals_the_one_that_RedisBloom_dumps_after_the_same_commands(string commands, string dumped)
    {
        Run(commands);

        FingerprintOf(_node.Dump("k")).ShouldBe(FingerprintOf(Convert.FromBase64String(dumped)));
    }

    [Theory]
    [MemberData(nameof(Examples))]
    public void A_corrupt_payload_is_refused_or_yields_a_working_value(string create, string use)
    {
        Run(create);
        byte[] head = new ValueHead(ValueDump.TypeOf(_node.Dump("k"))!.Kind, 0).Encode();

        foreach (byte[] value in ModuleDumps.LoadCorrupted(_node.Dump("k")).Take(300))
        {
            _node.Ask([[.. "TORC.LOAD"u8], [.. "k"u8], head, value]).IsError.ShouldBeFalse();
            Run(use);
            ModuleDumps.Load(_node.Dump("k")).ShouldNotBeNull();
        }
    }

    [Theory]
    [MemberData(nameof(Examples))]
    public void No_command_creates_a_value_below_its_cluster_level(string create, string use)
    {
        const string refusal = "requires cluster level 10";
        Run(create);
        byte[] payload = _node.Dump("k"), head = new ValueHead(ValueDump.TypeOf(payload)!.Kind, 0).Encode();
        LoopNode old = new LoopCluster(1, levelMax: ClusterLevel.Redis8Types - 1)[0];

        foreach (string command in $"{create}; {use}".Split("; "))
            old.Call(command.Split(' ')).ShouldContain(refusal);
        old.Restore("k", payload).ShouldContain(refusal);
        old.Ask([[.. "TORC.LOAD"u8], [.. "k"u8], head, ModuleDumps.Load(payload)!]).Text.ShouldContain(refusal);
        old.Call("EXISTS", "k").ShouldBe(":0");
    }

    [Fact]
    public void A_dump_above_the_limits_is_named()
    {
        _node.Restore("k", ModuleDumps.Of("CMSk-TYPE", 0, int.MaxValue, 9, 0, "")).ShouldContain("more than 512 MB");
        _node.Restore("k", ModuleDumps.Of("TopK-TYPE", 0, 200_000, 8, 7, 0.9)).ShouldContain("more than 100000 items");
        _node.Restore("k", ModuleDumps.Of("MBbloomCF", 4, 40, 8, 0, 0, 2, 20, 2)).ShouldContain("more than 512 MB");
    }

    [Fact]
    public void A_stored_value_must_have_the_shape_of_its_head()
    {
        Run("CMS.INITBYDIM k 16 2");
        byte[] valid = ModuleDumps.Load(_node.Dump("k"))!;
        DataType type = DataTypes.Of(RowKind.CountMinSketch);

        byte[][] invalid = [[(byte)(valid[0] - 2), .. valid[1..^1]], [.. valid[..^1], 1, 7], [2, 0]];

        invalid.ShouldAllBe(value => !type.IsValid(value));
    }

    [Fact]
    public void Binary_and_empty_items_of_a_top_k_list_survive_a_dump()
    {
        _node.Call("TOPK.RESERVE", "k", "4", "100", "3", "0.9");
        _node.Call("TOPK.INCRBY", "k", "", "3", "a\0b", "2");

        _node.Restore("copy", _node.Dump("k")).ShouldBe("OK");

        _node.Ask("TOPK.LIST", "copy").Items.Select(static item => item.Text).ShouldBe(["", "a\0b"]);
    }

    [Fact]
    public void A_cuckoo_filter_is_copied_in_chunks_of_any_length()
    {
        Run("CF.RESERVE k 500000");
        _node.Call(["CF.INSERT", "k", "ITEMS", .. Enumerable.Range(0, 900).Select(static item => $"{item}")]);
        List<byte[]> chunks = [];
        for (RespValue chunk = Scan(0); chunk.Items[0].Integer != 0; chunk = Scan(chunk.Items[0].Integer))
            chunks.Add(chunk.Items[1].Bytes.ToArray());
        byte[] slots = [.. chunks.Skip(1).SelectMany(static chunk => chunk)], noise = new byte[slots.Length];
        new SeededRandom(1).Fill(noise);
        slots.Length.ShouldBe(4 * LongChunkPlan.ChunkBytesMax);

        Load(1, chunks[0]).ShouldBe("OK");
        Load(1 + slots.Length, slots).ShouldBe("OK");
        Load(2 + slots.Length, noise).ShouldBe("Couldn't load chunk!");
        Load(slots.Length, noise).ShouldBe("Couldn't load chunk!");

        _node.Dump("copy").ShouldBe(_node.Dump("k"));

        RespValue Scan(long iterator) => _node.Ask("CF.SCANDUMP", "k", $"{iterator}");

        string Load(long iterator, byte[] chunk) =>
            _node.Ask([.. $"CF.LOADCHUNK copy {iterator}".Split(' ').Select(Encoding.UTF8.GetBytes), chunk]).Text;
    }

    private static UInt128 FingerprintOf(byte[] payload) => ValueFingerprint.Of(
        new SavedValue([], new ValueHead(ValueDump.TypeOf(payload)!.Kind, 0), ModuleDumps.Load(payload)!), nowMs: 0);

    private void Run(string commands) => _node.CallPipelined(commands.Split("; "));
}
