using Spectre.Console;
using Torc.Cli.Terminal;

namespace Torc.Cli.Bench;

/// <summary>A snapshot of a benchmark's progress, for display in a progress bar.</summary>
internal sealed record BenchProgress(bool IsMeasuring, double Fraction, double Seconds, long Done, long WarmUp, long Failed, long P99Nanoseconds)
{
    internal const int IntervalMs = 250;

    /// <summary>
    /// Runs the callback with a progress bar on standard error, or silently if that is not a terminal.
    /// </summary>
    internal static T Show<T>(string title, Func<Action<BenchProgress>, T> run)
    {
        if (Console.IsErrorRedirected)
            return run(static _ => { });
        IAnsiConsole console = AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Console.Error) });
        return console.Progress().AutoClear(true)
            .Columns(new TaskDescriptionColumn { Alignment = Justify.Left }, new ProgressBarColumn(), new PercentageColumn())
            .Start(context =>
            {
                ProgressTask task = context.AddTask(Markup.Escape(title), maxValue: 1);
                return run(progress =>
                {
                    task.Value = progress.Fraction;
                    task.Description = Markup.Escape($"{title}: {progress.Text}");
                });
            });
    }

    private string Text => !IsMeasuring
        ? $"warming up, {Screen.FormatCount(WarmUp)} operations"
        : FormattableString.Invariant($"{Rate:N0}/s, p99 {P99Nanoseconds / 1e6:0.000} ms, {Done:N0} done, {Failed:N0} failed");

    private double Rate => Seconds > 0 ? Done / Seconds : 0;
}
