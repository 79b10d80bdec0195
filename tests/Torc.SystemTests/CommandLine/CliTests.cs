using Torc.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.CommandLine;

/// <summary>
/// Tests <c>torc cli</c> as a process: the behavior that scripts rely on, and that its parsing and output match
/// redis-cli.
/// </summary>
[Collection(SharedClusterTests.Name)]
public sealed class CliTests(SharedCluster shared)
{
    [SystemFact]
    public void Exit_codes_distinguish_an_error_reply_from_an_unreachable_server()
    {
        int port = shared.Cluster[0].Port;
        Cli($"-p {port} set cli:one 1").ShouldBe((ExitCode.Done, "OK\n"));
        Cli($"-p {shared.Cluster[1].HttpPort} get cli:one").ShouldBe((ExitCode.Done, "1\n"), "either address of a node will do");
        Cli($"-p {port} get").ExitCode.ShouldBe(ExitCode.Failed);
        Cli($"-p {FreePorts.Take()} get cli:one").ExitCode.ShouldBe(ExitCode.NoConnection);
        Cli($"--prot {port} ping").ExitCode.ShouldBe(ExitCode.Usage);
        Cli($"-p {port}", "printf 'set cli:one 2\\nget\\nget cli:one\\n' |")
            .ShouldBe((ExitCode.Failed, "OK\nERR wrong number of arguments for 'get' command\n2\n"));
    }

    [SystemFact]
    public void Arguments_input_and_output_are_binary_safe()
    {
        int port = shared.Cluster[0].Port;
        const string bytes = "\\000\\377\\n\\303\\r"; // as printf writes them
        Cli($"-p {port} -x set cli:bytes", $"printf '{bytes}' |").Output.ShouldBe("OK\n");
        Cli($"-p {port} get cli:bytes | od -An -tx1").Output.Trim().ShouldBe("00 ff 0a c3 0d 0a");
        Cli($"-p {port} set cli:argument \"$(printf '\\377\\303')\"").Output.ShouldBe("OK\n");
        Cli($"-p {port} get cli:argument | od -An -tx1").Output.Trim().ShouldBe("ff c3 0a");
    }

    /// <summary>
    /// Runs both clients against a redis-server, with replies that include maps, sets and nested arrays.
    /// </summary>
    [SystemTheory]
    [InlineData("--no-raw")]
    [InlineData("--no-raw -3")]
    [InlineData("--raw")]
    [InlineData("--raw -3")]
    public void Output_matches_redis_cli(string options)
    {
        using var redis = new RedisServer();
        using RespClient client = redis.Connect();
        using var root = new TemporaryDirectory();
        string[] lines =
        [
            "set 'it\\'s' x", "set \"a\\x00b\" \"c\\\"\\n\\xff\"", "get \"a\\x00b\"", "get none", "incr n",
            "mget n none n", "hset h a 1 b \"2 3\"", "hgetall h", "rpush l 1 2 3 4 5 6 7 8 9 10 11",
            "lrange l 0 -1", "sadd s one", "smembers s", "smembers none", "hgetall none", "lrange none 0 -1",
            "zadd z 1.5 a 2 b", "zrange z 0 -1 withscores", "xadd x 1-1 f v", "xrange x - +", "command docs get",
            "eval 'return {1,{2,{3,\"x\"}},4}' 0", "type h", .. options.Contains("--raw") ? (string[])[] : ["get", "incr h"],
        ];
        File.WriteAllLines(root.Sub("commands"), lines);

        string theirs = Tool.Run("sh", "-c", $"redis-cli -p {redis.Port} {options} < {root.Sub("commands")}").Output;
        client.Text("FLUSHALL").ShouldBe("OK");
        string ours = Cli($"-p {redis.Port} {options} < {root.Sub("commands")}").Output;

        ours.ShouldBe(theirs);
    }

    private static (int ExitCode, string Output) Cli(string arguments, string before = "")
    {
        ToolResult result = Tool.Run("sh", "-c", $"{before} dotnet {TorcProcess.Executable} cli {arguments}");
        return (result.ExitCode, result.Output);
    }
}
