using Torc.Base;

namespace Torc.Simulator.Disks;

/// <summary>
/// Makes the nondeterministic choices of a simulated crash, such as which version of a sector survives.
/// </summary>
internal interface ICrashChoices
{
    /// <summary>A number in [0, bound).</summary>
    int Below(int bound);
}

internal sealed class RandomChoices(SeededRandom random) : ICrashChoices
{
    public int Below(int bound) => random.Below(bound);
}

/// <summary>
/// Enumerates every sequence of choices, like an odometer whose digits and bounds are discovered as the choices are
/// made. Make all choices for one crash, and then call <see cref="Next"/>, which returns false once every sequence has
/// been produced.
/// </summary>
internal sealed class ExhaustiveChoices : ICrashChoices
{
    private readonly List<(int Answer, int Bound)> _digits = [];
    private int _asked;

    public int Below(int bound)
    {
        Check.That(bound > 0);
        if (_asked == _digits.Count)
            _digits.Add((0, bound));
        (int answer, int known) = _digits[_asked++];
        Check.That(known == bound);
        return answer;
    }

    public bool Next()
    {
        _asked = 0;
        while (_digits.Count > 0)
        {
            (int answer, int bound) = _digits[^1];
            if (answer + 1 < bound)
            {
                _digits[^1] = (answer + 1, bound);
                return true;
            }
            _digits.RemoveAt(_digits.Count - 1);
        }
        return false;
    }
}
