namespace Torc.Commands.Arrays.Grep;

/// <summary>
/// Limits the work that ARGREP does without a chance to pause, which is that of one element, or of a whole small array.
/// A step is one state of a regular expression, or a few bytes of a linear search.
/// </summary>
internal sealed class MatchBudget
{
    public const int StepsMax = 4_000_000;

    private const int BytesPerStep = 8;

    public long Spent { get; private set; }

    public bool IsExceeded => Spent > StepsMax;

    public static string ErrorAt(ulong index) =>
        $"ERR the predicates need more than {StepsMax} steps at index {index}; use fewer or simpler patterns";

    public void Renew() => Spent = 0;

    public bool TrySpend(long steps)
    {
        Spent += steps;
        return !IsExceeded;
    }

    public bool TrySpendOnBytes(long bytes) => TrySpend(1 + (bytes / BytesPerStep));
}
