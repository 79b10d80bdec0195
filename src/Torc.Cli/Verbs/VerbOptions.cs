using System.CommandLine;
using Torc.Core.Maps;
using Torc.Platform.Settings;

namespace Torc.Cli.Verbs;

/// <summary>Declares and checks the kinds of option that several commands have.</summary>
internal static class VerbOptions
{
    internal static Option<string> Text(string name, string value, string meaning) =>
        new(name) { Description = meaning, HelpName = value };

    internal static Option<bool> Switch(string name, string meaning) =>
        new(name) { Description = meaning, Arity = ArgumentArity.Zero };

    internal static byte? Database(ParseResult parsed, Option<string> option) =>
        parsed.GetValue(option) is { } text ? Database(option, text) : null;

    internal static byte Database(Option option, string text) =>
        byte.TryParse(text, out byte number) && number < KeyspaceSettings.UserKeyspacesMax
            ? number
            : throw new SettingException($"{option.Name} '{text}' is not a database. "
                + $"Use a number from 0 to {KeyspaceSettings.UserKeyspacesMax - 1}.");

    internal static void RequireAtMostOne(ParseResult parsed, params Option[] options)
    {
        if (Array.FindAll(options, option => parsed.GetResult(option) is { Implicit: false }) is [var a, var b, ..])
            throw new SettingException($"{a.Name} and {b.Name} cannot be used together.");
    }
}
