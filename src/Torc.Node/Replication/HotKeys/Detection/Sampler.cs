namespace Torc.Node.Replication.HotKeys.Detection;

/// <summary>
/// Selects one in <see cref="Ratio"/> inputs for <see cref="HotKeySampler"/>. The gaps are random, so a client's
/// regular pattern cannot hide a key. The ratio follows the load: a quiet shard samples everything, and a busy one a
/// few thousand inputs per second.
/// </summary>
internal struct Sampler(ulong seed)
{
    private const int SamplesPerTickMax = 64;
    private const int RatioMax = 4_096;

    private readonly SeededRandom _random = new(seed);
    private int _left = 1;
    private int _adaptiveRatio = 1;
    private int _samples; // samples taken since the last tick, or since the ratio rose

    /// <summary>
    /// The ratio with which the current gap was drawn, and thus the number of inputs that the next sample represents.
    /// </summary>
    public int Ratio { get; private set; } = 1;

    /// <summary>
    /// Counts an input. Returns true if it is to be sampled, in which case the caller must call <see cref="Take"/>.
    /// </summary>
    public bool IsDue() => --_left <= 0;

    /// <summary>Takes a sample, and returns the number of inputs that it represents.</summary>
    /// <param name="ratioMax">
    /// The upper limit that HOTKEYS START has set on the ratio. It applies regardless of the load.
    /// </param>
    public int Take(int ratioMax)
    {
        int weight = Ratio;
        if (++_samples == SamplesPerTickMax)
            (_adaptiveRatio, _samples) = (Math.Min(2 * _adaptiveRatio, RatioMax), SamplesPerTickMax / 2);
        Draw(ratioMax);
        return weight;
    }

    public void OnTick(int ratioMax)
    {
        if (_samples < SamplesPerTickMax / 3)
            _adaptiveRatio = Math.Max(_adaptiveRatio / 2, 1);
        _samples = 0;
        Draw(ratioMax);
    }

    /// <summary>
    /// Draws the gap to the next sample. The geometric distribution is memoryless, so redrawing in the middle of a gap
    /// adds no bias.
    /// </summary>
    private void Draw(int ratioMax)
    {
        Ratio = Math.Min(_adaptiveRatio, ratioMax);
        _left = Ratio == 1 ? 1 : 1 + (int)_random.Exponential(-1 / Math.Log(1 - (1.0 / Ratio)));
    }
}
