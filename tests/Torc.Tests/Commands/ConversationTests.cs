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
    public void Replies_match_the_golden_file(string name, int nodes)
    {
        string path = Path.Combine(Folder(), name + ".txt");
        string expected = File.ReadAllText(path);
        string actual = Conversation.Run(expected, nodes);
        if (Environment.GetEnvironmentVariable("TORC_REWRITE_GOLDEN") == "1" && nodes == 1)
            File.WriteAllText(path, actual);
        else
            FirstDifference(expected.Split('\n'), actual.Split('\n')).ShouldBeNull();
    }

    /// <summary>
    /// Describes the first line that differs and the command before it, or returns null if the texts are equal.
    /// </summary>
    private static string? FirstDifference(string[] expected, string[] actual)
    {
        string command = "";
        for (int line = 0; line < Math.Max(expected.Length, actual.Length); line++)
        {
            string expectedLine = line < expected.Length ? expected[line] : "(end)", actualLine = line < actual.Length ? actual[line] : "(end)";
            if (expectedLine != actualLine)
                return $"line {line + 1}, after {command}: expected {expectedLine}, got {actualLine}";
            command = expectedLine.StartsWith('>') ? expectedLine : command;
        }
        return null;
    }

    private static string Folder([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "../testdata/commands"));
}
