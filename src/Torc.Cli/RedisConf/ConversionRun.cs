using System.Text;
using Torc.Cli.Terminal;
using Torc.Platform.Settings;

namespace Torc.Cli.RedisConf;

/// <summary><c>torc settings --from-redis</c>: prints the report of a conversion, and writes its files.</summary>
internal static class ConversionRun
{
    internal static int Run(string source, string? target, Dictionary<string, string> overrides, TextWriter output)
    {
        if (source.Length == 0 || target is "")
            throw new SettingException("--from-redis and --output each need a file name. Check for an unset variable.");
        var file = new RedisConfFile(source);
        if (file.Lines.Count == 0)
            throw new SettingException($"{source} contains no directives. Check the path.");
        string aclPath = Path.GetFullPath((target ?? "torc.conf") + ".acl");
        var conversion = new ConfConversion(file, aclPath, overrides);
        if (target is not null)
            Save(conversion, target, aclPath);

        foreach (IGrouping<DirectiveStatus, Finding> group in conversion.Findings
            .GroupBy(static finding => finding.Outcome.Status).OrderBy(static group => group.Key))
        {
            output.WriteLine($"{Heading(group.Key)} ({group.Count()}):");
            foreach (Finding finding in group)
                output.WriteLine($"  {Describe(finding)}");
            output.WriteLine();
        }
        bool isComplete = !WithStatus(conversion, DirectiveStatus.Unresolved).Any();
        output.WriteLine(target is null ? "Nothing was written. Add --output FILE to save the settings."
            : isComplete ? $"Wrote {target}. Start a node with 'torc serve --config {target}'."
            : $"Wrote {target}. A node will not start until you resolve and remove its 'unresolved' lines.");
        return isComplete ? ExitCode.Done : ExitCode.Failed;
    }

    private static void Save(ConfConversion conversion, string target, string aclPath)
    {
        string? acl = conversion.AclText;
        string[] paths = acl is null ? [target] : [target, aclPath];
        if (Array.Find(paths, Path.Exists) is { } existing)
            throw new SettingException($"{existing} already exists. Remove it, or choose another --output.");
        if (acl is not null)
            AtomicFile.Replace(aclPath, Encoding.UTF8.GetBytes(acl));
        AtomicFile.Replace(target, Encoding.UTF8.GetBytes(Render(conversion)));
    }

    private static string Render(ConfConversion conversion)
    {
        var text = new StringBuilder("# Converted by 'torc settings --from-redis'.\n");
        foreach (Finding finding in WithStatus(conversion, DirectiveStatus.Review))
            text.Append($"# Review {Describe(finding)}\n");
        text.Append('\n');
        foreach (Finding finding in WithStatus(conversion, DirectiveStatus.Unresolved))
            text.Append($"{RedisDirectives.UnresolvedMarker} {Describe(finding)}\n");
        foreach (Setting setting in SettingTable.All)
        {
            if (conversion.Settings.TryGetValue(setting.Name, out string? value))
                text.Append($"{setting.Name} = {ValueText.Write(value)}\n");
        }
        return text.ToString();
    }

    private static IEnumerable<Finding> WithStatus(ConfConversion conversion, DirectiveStatus status) =>
        conversion.Findings.Where(finding => finding.Outcome.Status == status);

    /// <summary>
    /// Formats a finding as a single line, so that text from the source cannot end a comment and become a setting.
    /// </summary>
    private static string Describe(Finding finding) =>
        string.Concat($"{finding.Subject} -> {finding.Outcome.Explanation}".ReplaceLineEndings(" ")
            .Select(static letter => char.IsControl(letter) ? '?' : letter));

    private static string Heading(DirectiveStatus status) => status switch
    {
        DirectiveStatus.Converted => "Converted",
        DirectiveStatus.Unneeded => "Not needed",
        DirectiveStatus.Review => "To review",
        _ => "Unresolved",
    };
}
