using System.Runtime.CompilerServices;

namespace Torc.Tests.Commands;

/// <summary>
/// Tests every command and its errors against the golden files in <c>testdata/commands</c>. Set TORC_REWRITE_GOLDEN=1
/// to regenerate them, and review the diff. Each file runs on a single node and on the last of three nodes, which has
/// to forward requests, and must get the same replies. The replies of commands that Redis has were compared with
/// redis-server 7.0.
/// </summary>
public class ConversationTests
{
    public static TheoryData<string, int> Conversations
    {
        get
        {
            var all = new TheoryData<string, int>();
            foreach (string path in Directory.GetFiles(Folder(), "*.txt").Order(StringComparer.Ordinal))
            {
                string name = Path.GetFileNameWithoutExtension(path);
                all.Add(name, 1);
                if (!name.StartsWith("one-node-", StringComparison.Ordinal))
                    all.Add(name, 3);
            }
            return all;
        }
    }

    [Theory]
    [MemberData(nameof(Conversations))]
    public void Replies_are_as_written(string name, int nodes)
    {
        string path = Path.Combine(Folder(), name + ".txt");
        string expected = File.ReadAllText(path);
        string told = Conversation.Run(expected, nodes);
        if (Environment.GetEnvironmentVariable("TORC_REWRITE_GOLDEN") == "1" && nodes == 1)
            File.WriteAllText(path, told);
        else
            FirstDifference(expected.Split('\n'), told.Split('\n')).ShouldBeNull();
    }

    /// <summary>
    /// Describes the first line that differs and the command before it, or returns null if the texts are equal.
    /// </summary>
    private static string? FirstDifference(string[] expected, string[] told)
    {
        string command = "";
        for (int line = 0; line < Math.Max(expected.Length, told.Length); line++)
        {
            string wanted = line < expected.Length ? expected[line] : "(end)", came = line < told.Length ? told[line] : "(end)";
            if (wanted != came)
                return $"line {line + 1}, after {command}: expected {wanted}, got {came}";
            command = wanted.StartsWith('>') ? wanted : command;
        }
        return null;
    }

    private static string Folder([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "../testdata/commands"));
}
