using System.Text;
using Torc.Commands.Migration;
using Torc.Core.Maps;
using Torc.Protocols.Resp;
using Torc.Services.Migration;
using Torc.Tests.Node;

namespace Torc.Tests.Services.Migration;

public sealed class OpenImportTests
{
    [Theory]
    [InlineData("TIMEOUT")]
    [InlineData("UNAVAILABLE")]
    [InlineData("LOADING")]
    [InlineData("ERR")]
    public void The_check_for_an_unfinished_import_fails_if_any_of_its_commands_fails(string code)
    {
        for (int command = 0; command < 3; command++)
        {
            using var channel = new FailingChannel(command, $"-{code} try again");
            Should.Throw<MigrationException>(() => UnfinishedImport.RequireNone(channel)).Message.ShouldContain(code);
        }
    }

    [Fact]
    public void The_check_passes_in_an_older_cluster_and_without_permission()
    {
        LoopNode old = new LoopCluster(1, levelMax: ClusterLevel.Redis8 - 1)[0];
        foreach (string error in new[] { old.Call("TORC.IMPORT", "GET"), old.Call("NO.SUCH"), "-NOPERM no access" })
        {
            error.ShouldStartWith("-");
            using var channel = new FailingChannel(1, error);
            Should.NotThrow(() => UnfinishedImport.RequireNone(channel));
        }
    }

    private sealed class FailingChannel(int failing, string error) : ICommandChannel
    {
        public RespValue[] Call(CommandBatch batch) =>
            [.. Enumerable.Range(0, batch.Count).Select(command => Parse(command == failing ? error : "+"))];

        public void Dispose()
        {
        }

        private static RespValue Parse(string line)
        {
            ReadOnlySpan<byte> bytes = Encoding.UTF8.GetBytes(line + "\r\n");
            new RespReplyReader().Read(ref bytes, out RespValue? reply, out _);
            return reply!;
        }
    }
}
