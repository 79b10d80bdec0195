using System.Text;
using Torc.Protocols.Resp;
using Torc.Tests.Architecture;

namespace Torc.Tests.Scripts;

/// <summary>
/// Compares the replies of scripts, byte for byte, with those recorded from redis-server 7.0.15. To add a case, write
/// only the script, and run with TORC_REWRITE_GOLDEN=redis, which records the replies from the locally installed
/// redis-server.
/// </summary>
public sealed class ScriptTableTests
{
    private static readonly string Folder = Path.Combine(Repository.Root, "tests", "Torc.Tests", "testdata", "scripts");

    public static TheoryData<string> Tables =>
    [
        .. Directory.EnumerateFiles(Folder, "*.txt")
            .Select(path => Path.GetFileNameWithoutExtension(path)).Order(StringComparer.Ordinal)
    ];

    [Theory]
    [MemberData(nameof(Tables))]
    public void Scripts_get_the_replies_of_Redis(string table)
    {
        string path = Path.Combine(Folder, $"{table}.txt");
        if (Environment.GetEnvironmentVariable("TORC_REWRITE_GOLDEN") == "redis")
            Rewrite(path);
        var mismatches = new List<string>();
        Queue<(string Command, string Reply)> commands = new();
        using var player = new ScriptPlayer((command, _) =>
        {
            (string expected, string reply) = commands.Dequeue();
            Show(command).ShouldBe(expected);
            return ScriptCase.Unescape(reply);
        });
        foreach (ScriptCase scriptCase in ScriptCase.Read(path))
        {
            commands = new(scriptCase.Commands);
            string reply = player.Play(scriptCase);
            if (reply != scriptCase.Reply || commands.Count > 0)
                mismatches.Add($"{scriptCase.Source}\n  Redis: {scriptCase.Reply}\n  here:  {reply}");
        }
        mismatches.ShouldBeEmpty();
    }

    private static void Rewrite(string path)
    {
        var text = new StringBuilder();
        foreach (string comment in File.ReadLines(path, Encoding.Latin1).TakeWhile(line => line.StartsWith("# ", StringComparison.Ordinal)))
            text.Append(comment).Append('\n');
        text.Append('\n');
        using var redis = new RealRedis();
        ScriptCase? current = null;
        using var player = new ScriptPlayer((command, protocol) =>
        {
            redis.Ask("HELLO", protocol == RespProtocol.Resp3 ? "3" : "2");
            byte[] reply = redis.Ask(command);
            current!.Commands.Add((Show(command), ScriptCase.Escape(reply)));
            return reply;
        });
        foreach (ScriptCase scriptCase in ScriptCase.Read(path))
        {
            current = scriptCase;
            scriptCase.Commands.Clear();
            redis.Ask("HELLO", scriptCase.Kind == "3" ? "3" : "2");
            redis.Ask("FLUSHALL");
            string[] start = scriptCase.Kind switch { "L" => ["FUNCTION", "LOAD", "REPLACE", scriptCase.Source], "F" => ["FCALL", scriptCase.Source], _ => ["EVAL", scriptCase.Source] };
            scriptCase.Reply = ScriptCase.Escape(redis.Ask(scriptCase.Kind == "L" ? start : [.. start, .. scriptCase.Arguments.Split(' ')]));
            redis.Ask("FLUSHALL");
            player.Play(scriptCase); // sends the script's commands to Redis one by one, to record their replies
            text.Append(scriptCase.Write());
        }
        File.WriteAllText(path, text.ToString(), Encoding.Latin1);
    }

    private static string Show(CommandBuffer command)
    {
        var words = new List<string>();
        for (int at = 0; at < command.Count; at++)
            words.Add($"\"{ScriptCase.Escape(command[at])}\"");
        return string.Join(' ', words);
    }
}
