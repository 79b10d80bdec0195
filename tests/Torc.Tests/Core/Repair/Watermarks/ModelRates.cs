using Torc.Base;

namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>The chance of each action in one step of a <see cref="WatermarkModel"/>.</summary>
internal sealed record ModelRates(
    double Pull, double Hint, double Write, double Renewal, double Failure, double Absence, double LostWrite)
{
    /// <summary>
    /// Draws the rates of a run. A larger cluster needs more steps per agreement, so its faults are rarer.
    /// </summary>
    public static ModelRates Draw(SeededRandom random, int nodes)
    {
        double OneOf(params double[] rates) => rates[random.Below(rates.Length)];
        return new ModelRates(
            Pull: OneOf(0.03, 0.1, 0.3), Hint: OneOf(0.01, 0.05, 0.2), Write: OneOf(0.02, 0.05, 0.2) / nodes,
            Renewal: OneOf(0, 0.03, 0.2), Failure: OneOf(0, 0.01, 0.03) / nodes,
            Absence: OneOf(0.005, 0.01, 0.03) / nodes, LostWrite: OneOf(0, 0.2, 0.5));
    }
}
