using System.Text;
using Torc.Base;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;

namespace Torc.Cli.RedisConf;

/// <summary>
/// A redis.conf together with the files that it includes. It is not parsed as a Torc settings file, because the rules
/// differ: in Redis a directive can repeat, and # starts a comment only at the start of a line.
/// </summary>
internal sealed class RedisConfFile
{
    private const int FilesMax = 256;

    private readonly List<ConfLine> _lines = [];
    private readonly Dictionary<string, ConfLine> _last = [];
    private readonly HashSet<string> _open = [];
    private int _files;

    internal RedisConfFile(string path) => Read(path);

    internal IReadOnlyList<ConfLine> Lines => _lines;

    /// <summary>The line that is in effect, which is the last valid one.</summary>
    internal ConfLine? Last(string name) => _last.GetValueOrDefault(name);

    /// <summary>The value that is in effect, in lower case.</summary>
    internal string? ValueOf(string name) => Last(name)?.Value.ToLowerInvariant();

    /// <summary>Resolves a path against the <c>dir</c> directive, which sets Redis's working directory.</summary>
    internal string Resolve(string path) => path.Length == 0 ? "" : Path.Combine(Last("dir")?.Value ?? "", path);

    private void Read(string path)
    {
        string[] lines = TextLines.Split(SettingsFile.Load(path, "from-redis"));
        _open.Add(Path.GetFullPath(path));
        for (int index = 0; index < lines.Length; index++)
        {
            string location = $"{Path.GetFileName(path)}:{index + 1}";
            if (Parse(lines[index].Trim(' ', '\t', '\r', '\n'), location) is not { } line)
                continue;
            int position = _lines.Count;
            _lines.Add(line);
            if (line.Problem is null)
                _last[line.Name] = line;
            if (line is { Name: "include", Problem: null })
                _lines[position] = line with { Problem = Include(Resolve(line.Value)) };
        }
        _open.Remove(Path.GetFullPath(path));
    }

    /// <summary>Reads the files that match an include pattern. Returns an error message, or null on success.</summary>
    private string? Include(string pattern)
    {
        try
        {
            string full = Path.GetFullPath(pattern);
            string[] files = pattern.AsSpan().ContainsAny('*', '?')
                ? Directory.GetFiles(Path.GetDirectoryName(full)!, Path.GetFileName(full))
                : [full];
            foreach (string file in files.Order(StringComparer.Ordinal))
            {
                if (!File.Exists(file))
                    return $"{file} was not found. Correct the path, and convert again.";
                if (_open.Contains(file) || ++_files > FilesMax)
                    return $"The includes form a cycle, or name more than {FilesMax} files.";
                Read(file);
            }
            return null;
        }
        catch (Exception error)
            when (error is SettingException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            return error.Message;
        }
    }

    private static ConfLine? Parse(string text, string location)
    {
        if (text.StartsWith('#') && TextLines.CheckComment(text) is { } hidden)
            return new ConfLine(location, "comment", []) { Problem = hidden };
        if (string.IsNullOrWhiteSpace(text) || text.StartsWith('#'))
            return null;
        string name = RedisDirectives.Normalize(text.Split(' ', '\t', '=')[0].Trim('"', '\''));
        var unusable = new ConfLine(location, name, []);
        using var words = new CommandBuffer();
        if (!words.TryAddLine(Encoding.UTF8.GetBytes(text)))
            return unusable with { Problem = "The line has unbalanced quotes." };
        if (words.Count < 2 || words[0].Contains((byte)'='))
            return unusable with { Problem = "The line is not in the form 'directive value'." };
        string[] arguments = [.. Enumerable.Range(1, words.Count - 1).Select(i => Encoding.UTF8.GetString(words[i]))];
        return arguments.Any(static argument => argument.AsSpan().ContainsAny('\uFFFD', '\0'))
            ? unusable with { Problem = "The value is not UTF-8 text." }
            : new ConfLine(location, name, arguments);
    }
}
