using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Configuration;

[Collection(SharedClusterTests.Name)]
public sealed class ConfigCommandTests(SharedCluster shared)
{
    [SystemFact]
    public void A_key_is_set_compared_and_rolled_back()
    {
        using RespClient client = shared.Cluster[1].Connect();
        client.Call("SET", "cli:prod:Page", "size 10\nsort name");

        Tool.RunWithInput("size 25\nsort name", "dotnet", Arguments("set", "cli:prod:Page", "-", "--note", "fewer [requests]"))
            .ShouldSucceed().Output.ShouldBe("cli:prod:Page is at version 2.\n");
        Config("diff", "cli:prod:Page").ShouldBe("- size 10\n+ size 25\n");
        Config("delete", "cli:prod:Page").ShouldContain("version 3");
        Config("rollback", "cli:prod:Page", "1").ShouldContain("version 4");
        client.Text("GET", "cli:prod:Page").ShouldBe("size 10\nsort name");
        Config("history", "cli:prod:Page").ShouldMatch(@"(?s)written by another program.*fewer \[requests\].*\(deleted\).*back to version 1");

        client.Call("HSET", "cli:test:Mail", "Host", "hub");
        Config("diff", "cli:test:", "cli:prod:").ShouldBe("- cli:test:Mail = (hash) \"Host\" \"hub\"\n+ cli:prod:Page = \"size 10\\nsort name\"\n");
        RunForError("set", "cli:test:Mail", "x").ShouldContain("does not hold a string");
        RunForError("rollback", "cli:prod:Page", "9").ShouldContain("has no version 9");
        RunForError("get", "cli:none").ShouldContain("there is no key");
        Config("set", "{cli:prod:Page}", "@alice").ShouldContain("version 1");
        client.Text("GET", "{cli:prod:Page}").ShouldBe("@alice");
        client.Call("DEL", "cli:prod:Page", "{cli:prod:Page}", "cli:test:Mail", "torc:history:{cli:prod:Page}",
            "torc:history::{cli:prod:Page}").Integer.ShouldBe(5);
    }

    private string[] Arguments(params string[] words) => [TorcProcess.Executable, "config", .. words, $"--node=127.0.0.1:{shared.Cluster[0].Port}"];

    private string Config(params string[] words) => Tool.Run("dotnet", Arguments(words)).ShouldSucceed().Output;

    private string RunForError(params string[] words) => Tool.Run("dotnet", Arguments(words)) is { ExitCode: 1 } failed ? failed.Errors : "it was not refused";
}
