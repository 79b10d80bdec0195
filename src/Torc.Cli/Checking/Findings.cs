using Torc.Cli.Migration;

namespace Torc.Cli.Checking;

internal enum Severity
{
    /// <summary>Torc would refuse the command or the data, or has given another reply.</summary>
    Blocker,

    /// <summary>Something is slow, needs a setting, or may fail depending on facts that cannot be seen.</summary>
    Warning,

    /// <summary>A documented difference in a feature that is in use.</summary>
    Note,
}

/// <summary>A kind of finding.</summary>
/// <param name="Id">The name that scripts and <c>--ignore</c> use.</param>
/// <param name="Severity">Only blockers change the exit status.</param>
/// <param name="Remedy">What the user can do about it.</param>
internal sealed record Rule(string Id, Severity Severity, string Remedy);

/// <summary>All occurrences of one rule for one subject, such as a command, a type or a key prefix.</summary>
internal sealed record Finding(Rule Rule, string Subject, string Message)
{
    internal long Count { get; set; }

    /// <summary>The first few keys, or lines of a recording.</summary>
    internal List<string> Examples { get; } = [];
}

/// <summary>Collects findings in bounded memory. Callers must not put values into them.</summary>
internal sealed class Findings
{
    private const int SubjectsPerRuleMax = 200, ExamplesMax = 3, SubjectLengthMax = 200;
    private const string OtherSubjects = "(others)";

    private readonly Dictionary<Rule, Dictionary<string, Finding>> _byRule = [];

    internal IEnumerable<Finding> Sorted => _byRule.Values.SelectMany(static subjects => subjects.Values)
        .OrderBy(static finding => finding.Rule.Severity)
        .ThenBy(static finding => finding.Rule.Id, StringComparer.Ordinal)
        .ThenBy(static finding => finding.Subject, StringComparer.Ordinal);

    internal void Add(Rule rule, string subject, string message, KeyName key) => Add(rule, subject, message, $"{key}");

    internal void Add(Rule rule, string subject, string message, RecordedCommand command) =>
        Add(rule, subject, message, command.Location);

    internal void Add(Rule rule, string subject, string message, string? example = null, long count = 1)
    {
        if (!_byRule.TryGetValue(rule, out Dictionary<string, Finding>? subjects))
            _byRule[rule] = subjects = [];
        subject = subject[..Math.Min(subject.Length, SubjectLengthMax)];
        if (subjects.Count >= SubjectsPerRuleMax && !subjects.ContainsKey(subject))
            subject = OtherSubjects;
        if (!subjects.TryGetValue(subject, out Finding? finding))
            subjects[subject] = finding = new Finding(rule, subject, message);
        finding.Count += count;
        if (example is not null && finding.Examples.Count < ExamplesMax && !finding.Examples.Contains(example))
            finding.Examples.Add(example);
    }
}
