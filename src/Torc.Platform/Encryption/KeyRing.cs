using System.Buffers;
using Torc.Base;
using Torc.Platform.Settings;

namespace Torc.Platform.Encryption;

/// <summary>
/// A node's encryption keys: the current key, which encrypts new files, and previous keys, which are used only for
/// reading. The text format has one 32-byte key per line, in hexadecimal or Base64, with the current key first. If the
/// first line is <c>none</c>, new files are not encrypted. Empty lines and lines that begin with # are ignored.
/// </summary>
internal sealed class KeyRing
{
    internal const string NoKey = "none";
    private const string KeyAdvice =
        "A key is 32 random bytes in hexadecimal or Base64. Generate one with 'openssl rand -hex 32'.";

    private readonly List<EncryptionKey> _keys;
    private readonly string _source;

    private KeyRing(EncryptionKey? current, List<EncryptionKey> keys, string source) => (Current, _keys, _source) = (current, keys, source);

    /// <summary>The key ring of a node with no configured keys.</summary>
    internal static KeyRing Empty { get; } = new(null, [], "");

    /// <summary>The key for new files, or null if they are not encrypted.</summary>
    internal EncryptionKey? Current { get; }

    internal bool IsEmpty => _keys.Count == 0;

    internal IEnumerable<string> Ids => _keys.Select(static key => key.Id);

    /// <summary>
    /// Parses a list of keys. Throws <see cref="SettingException"/> on invalid input, with a message that never quotes
    /// the input.
    /// </summary>
    /// <param name="text">The contents of the key file, or the output of the key command.</param>
    /// <param name="source">A description of that file or command, for error messages.</param>
    internal static KeyRing Parse(string text, string source)
    {
        var keys = new List<EncryptionKey>();
        bool writesClear = false;
        string[] lines = TextLines.Split(text);
        for (int index = 0; index < lines.Length; index++)
        {
            string line = lines[index].Trim();
            if (line.StartsWith('#') && TextLines.CheckComment(line) is { } problem)
                throw new SettingException($"line {index + 1} of {source}: {problem}.");
            if (line.Length == 0 || line[0] == '#')
                continue;
            if (line == NoKey && keys.Count == 0)
                writesClear = true;
            else
                keys.Add(new EncryptionKey(Decode(line)
                    ?? throw new SettingException($"line {index + 1} of {source} is not a key. {KeyAdvice}")));
        }
        if (keys.Count == 0 && !writesClear)
            throw new SettingException($"{source} contains no key. {KeyAdvice}");
        return new KeyRing(writesClear ? null : keys[0], keys, source);
    }

    internal EncryptionKey? Find(string id) => _keys.Find(key => key.Id == id);

    /// <summary>
    /// Returns the end of an error message about a missing key, which lists the available keys and gives advice.
    /// </summary>
    internal string WhyMissing() => _source.Length == 0
        ? $"but no key is configured. Nothing was changed. Set {EncryptionSettings.KeyFile.Option} or "
            + $"{EncryptionSettings.KeyCommand.Option}."
        : $"but {_source} has {(IsEmpty ? "none" : "only " + string.Join(", ", Ids))}. Nothing was changed. Use the "
            + "right key, or add it on another line.";

    private static byte[]? Decode(string line)
    {
        byte[] secret = new byte[EncryptionKey.Bytes];
        bool isRead = Convert.FromHexString(line, secret, out _, out int length) == OperationStatus.Done
            || Convert.TryFromBase64String(line, secret, out length);
        return isRead && length == secret.Length ? secret : null;
    }
}
