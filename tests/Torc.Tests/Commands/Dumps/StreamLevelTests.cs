using Torc.Commands.Restore;
using Torc.Core.Rows;
using Torc.Tests.Commands.Documents;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Dumps;

public sealed class StreamLevelTests
{
    [Theory]
    [InlineData("XNACK s g FAIL IDS 1 1-1", "requires cluster level 7")]
    [InlineData("XADD s IDMP producer id * f v", "requires cluster level 7")]
    [InlineData("XACK s g 1-1", "OK")]
    public void A_restore_below_level_7_accepts_only_streams_that_older_nodes_can_read(string last, string expected)
    {
        LoopNode source = new LoopCluster(1, replicas: 1)[0], old = new LoopCluster(1, replicas: 1, levelMax: 6)[0];
        string[] commands = ["XADD s 1-1 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >", last];
        Array.ForEach(commands, command => source.Call(command.Split(' ')).ShouldNotStartWith("-"));
        byte[][] stored = [[.. "s"u8], new ValueHead(RowKind.Stream, 0).Encode(), ModuleDumps.Load(source.Dump("s"))!];

        old.Ask([[.. "TORC.LOAD"u8], .. stored]).Text.ShouldContain(expected);
        old.Ask([[.. "TORC.RESTORE"u8], [.. "LONG"u8], .. stored]).Text.ShouldContain(expected);
    }
}
