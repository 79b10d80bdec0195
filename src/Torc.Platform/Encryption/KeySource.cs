using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;
using Torc.Platform.Settings;

namespace Torc.Platform.Encryption;

/// <summary>
/// Reads the encryption keys from the configured file or command. Error messages never include the command, its
/// standard output, or any text that looks like a key.
/// </summary>
internal static partial class KeySource
{
    private const int TextLengthMax = 64 << 10;
    private const int ErrorLineLengthMax = 200;

    /// <summary>The shell's exit statuses for a command that it could not start.</summary>
    private const int NotExecutable = 126, NotFound = 127;

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Reads the configured keys. Throws <see cref="SettingException"/> on failure.</summary>
    internal static KeyRing Read(SettingValues settings)
    {
        string file = settings.Get(EncryptionSettings.KeyFile), command = settings.Get(EncryptionSettings.KeyCommand);
        if (file.Length > 0 && command.Length > 0)
            throw new SettingException(
                $"{Describe(settings, EncryptionSettings.KeyFile)} and {Describe(settings, EncryptionSettings.KeyCommand)} "
                + "are both set. Set only one of them.");
        if (file.Length > 0)
            return FromFile(file, Describe(settings, EncryptionSettings.KeyFile));
        return command.Length > 0 ? FromCommand(command, Describe(settings, EncryptionSettings.KeyCommand), CommandTimeout) : KeyRing.Empty;
    }

    internal static KeyRing FromFile(string path, string setting)
    {
        string text;
        try
        {
            using var reader = new StreamReader(path);
            text = ReadBounded(reader);
        }
        catch (Exception error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new SettingException(
                $"{setting}: the file {Redact(path)} does not exist. Specify the path of the key file. For a new node, "
                + "create one with 'openssl rand -hex 32 > FILE'.");
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new SettingException(
                $"{setting}: {path} cannot be read: {(Directory.Exists(path) ? "it is a directory." : error.Message)} "
                + "Specify a file that the node's user can read.");
        }
        return Parse(text, path);
    }

    internal static KeyRing FromCommand(string command, string setting, TimeSpan timeout)
    {
        using Process process = Start(command, setting);
        process.StandardInput.Close();
        Task<string> output = Task.Factory.StartNew(() => ReadBounded(process.StandardOutput),
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        Task<string> errorLine = Task.Factory.StartNew(() => LastLine(process.StandardError),
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        bool isRead = output.Wait(timeout);
        if (!isRead || output.Result.Length > TextLengthMax || !process.WaitForExit(timeout))
        {
            process.Kill(entireProcessTree: true);
            if (!isRead || output.Result.Length <= TextLengthMax)
            {
                string message = $"{setting} did not finish within {timeout.TotalSeconds} seconds. Use a command that "
                    + "prints the keys without asking for input.";
                throw new SettingException(message) { IsTransient = true };
            }
        }
        else if (process.ExitCode != 0)
        {
            string detail = errorLine.Wait(timeout) && errorLine.Result.Length > 0
                ? $" and printed '{errorLine.Result}'"
                : "";
            string message = $"{setting} exited with status {process.ExitCode}{detail}. Use a command that prints the "
                + "keys when the node's user runs it.";
            throw new SettingException(message) { IsTransient = process.ExitCode is not (NotExecutable or NotFound) };
        }
        return Parse(output.Result, $"the output of {setting}");
    }

    private static Process Start(string command, string setting)
    {
        try
        {
            return Process.Start(new ProcessStartInfo("/bin/sh", ["-c", command])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true
            })!;
        }
        catch (Win32Exception error)
        {
            throw new SettingException(
                $"{setting} cannot be run: {error.Message}. On systems without /bin/sh, use "
                + $"{EncryptionSettings.KeyFile.Option} instead.");
        }
    }

    private static KeyRing Parse(string text, string source) => text.Length <= TextLengthMax
        ? KeyRing.Parse(text, source)
        : throw new SettingException(
            $"{source} has more than {TextLengthMax} characters. It must contain only keys, one per line.");

    /// <summary>Reads up to one character more than the limit, so that the caller can detect oversized input.</summary>
    private static string ReadBounded(TextReader from)
    {
        char[] text = new char[TextLengthMax + 1];
        return new string(text, 0, from.ReadBlock(text));
    }

    private static string LastLine(TextReader from)
    {
        string last = "";
        while (ReadBounded(from) is { Length: > 0 } text)
            last = text.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).LastOrDefault(last);
        last = Redact(last);
        return last[..Math.Min(last.Length, ErrorLineLengthMax)];
    }

    private static string Redact(string text) => LikeKey().Replace(text, "...");

    private static string Describe(SettingValues settings, Setting setting) => $"{setting.Name} ({settings.SourceOf(setting)})";

    // Matches 32 bytes in hexadecimal or Base64.
    [GeneratedRegex("[0-9a-fA-F]{64,}|[0-9a-zA-Z+/]{43}=")]
    private static partial Regex LikeKey();
}
